package cuda

import (
	"time"

	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

const (
	// blockBytes is what one block of the kernel sweep covers.
	blockBytes = 16 << 10
	// chunkBytes limits one allocation. On Grace systems, clearing a huge one times out in the driver.
	chunkBytes = 2 << 30
	// testedPercent is the share of the free memory that is tested.
	testedPercent = 90
)

type chunk struct{ address, size uint64 }

// testMemory writes patterns to most of the free memory, and reads them back.
func (g *gpu) testMemory(sweep uintptr, span time.Duration, meter func()) {
	g.begin("memory")
	counter := g.allocate(8)
	g.call("cuMemsetD8_v2", counter, 0, 8)
	var free, total uint64
	g.call("cuMemGetInfo_v2", &free, &total)
	size := (free*testedPercent/100/blockBytes + 1) * blockBytes
	var chunks []chunk
	for left := size; left > 0; left -= min(left, chunkBytes) {
		chunks = append(chunks, chunk{g.allocate(min(left, chunkBytes)), min(left, chunkBytes)})
	}
	var rates []float64
	g.repeat(span, func(pass int) {
		if pass == 1 && g.Plant == protocol.PlantWrongByte {
			g.invertByte(chunks[len(chunks)/2].address + 12345)
		}
		rates = append(rates, 2*float64(size)/1e9/g.seconds(func() {
			for _, c := range chunks {
				g.launch(sweep, c.size/blockBytes, c.address, uint64(pass), counter)
			}
		}))
		var wrong uint64
		if g.call("cuMemcpyDtoH_v2", &wrong, counter, 8); wrong > 0 {
			g.wrongData("wrong data in %d of %d cells of 16 bytes", wrong, size/16)
		}
		meter()
	})
	const transfersPerClock = 2
	bus := transfersPerClock * g.attribute(g.device, memoryClockKHz) * g.attribute(g.device, memoryBusBits) / 8 / 1e6
	g.record(func(r *protocol.CUDAReport) {
		r.Figures.MemoryMiB = int32(size >> 20)
		r.Figures.MemoryGBps = median(rates)
		r.Figures.MemoryBusGBps = int32(bus)
	})
}

func (g *gpu) invertByte(address uint64) {
	var value byte
	g.call("cuMemcpyDtoH_v2", &value, address, 1)
	g.call("cuMemsetD8_v2", address, ^value, 1)
}
