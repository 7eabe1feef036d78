package cuda

import (
	"bytes"
	"math/rand/v2"

	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

const (
	// copyBytes is large enough to reach the speed of PCIe, and most of that of NVLink.
	copyBytes = 64 << 20
	// copies is how often each copy is made.
	copies = 5
)

// buffers are random data, and the place to which it returns. They are pinned, so that a GPU reads and writes them directly.
type buffers struct{ sent, received *[copyBytes]byte }

// newBuffers needs a current context.
func (t *task) newBuffers() (b buffers) {
	const forAllContexts = 1 // CU_MEMHOSTALLOC_PORTABLE
	t.call("cuMemHostAlloc", &b.sent, copyBytes, forAllContexts)
	t.call("cuMemHostAlloc", &b.received, copyBytes, forAllContexts)
	if t.ok() {
		_, _ = rand.NewChaCha8([32]byte{}).Read(b.sent[:]) // it never fails
	}
	return b
}

// send copies the data to the GPU, and returns the speed in MB/s.
func (g *gpu) send(b buffers, address uint64) float64 {
	return copyBytes / 1e6 / g.seconds(func() { g.call("cuMemcpyHtoDAsync_v2", address, b.sent, copyBytes, 0) })
}

// receive checks that the GPU has the data, and erases it there. It returns the speed in MB/s.
func (g *gpu) receive(b buffers, address uint64) float64 {
	if !g.ok() {
		return 0
	}
	clear(b.received[:])
	seconds := g.seconds(func() { g.call("cuMemcpyDtoHAsync_v2", b.received, address, copyBytes, 0) })
	if !bytes.Equal(b.sent[:], b.received[:]) {
		g.wrongData("the data has changed on its way")
	}
	g.seconds(func() { g.call("cuMemsetD8_v2", address, 0, copyBytes) })
	return copyBytes / 1e6 / seconds
}

// testHostCopies copies data to the GPU and back.
func (g *gpu) testHostCopies() {
	b := g.newBuffers()
	address := g.allocate(copyBytes)
	g.begin("copies to and from the host")
	var from, to []float64
	for range copies {
		from = append(from, g.send(b, address))
		to = append(to, g.receive(b, address))
	}
	g.call("cuMemFree_v2", address)
	g.record(func(r *protocol.CUDAReport) {
		r.Figures.FromHostMBps = median(from)
		r.Figures.ToHostMBps = median(to)
	})
}

// peer is a GPU with memory for a copy.
type peer struct {
	*gpu
	address uint64
}

// copyBetweenPeers copies between the pairs of the request, in their order.
func (t *task) copyBetweenPeers() {
	var b buffers
	peers := map[int]peer{}
	open := func(index int) peer {
		if _, isOpen := peers[index]; !isOpen {
			g := t.open(index)
			peers[index] = peer{g, t.allocate(copyBytes)}
		}
		if b.sent == nil {
			b = t.newBuffers()
		}
		return peers[index]
	}
	for _, pair := range t.Pairs {
		t.begin("")
		var speed int32
		if t.reaches(pair.From, pair.To) && t.reaches(pair.To, pair.From) {
			from, to := open(pair.From), open(pair.To)
			speed = t.copyToPeer(b, from, to)
		}
		t.record(func(r *protocol.CUDAReport) { r.PeerMBps = append(r.PeerMBps, speed) })
	}
}

func (t *task) reaches(from, to int) bool {
	var can int32
	t.call("cuDeviceCanAccessPeer", &can, t.device(from), t.device(to))
	return can != 0
}

// copyToPeer returns the speed in MB/s. Without access in both directions, the copy would silently pass through the host. A GPU can have
// only eight peers at a time.
func (t *task) copyToPeer(b buffers, from, to peer) int32 {
	bothWays := func(call string, flags ...any) {
		for _, pair := range [][2]peer{{to, from}, {from, to}} {
			pair[0].makeCurrent()
			t.call(call, append([]any{pair[1].context}, flags...)...)
		}
	}
	bothWays("cuCtxEnablePeerAccess", 0)
	t.begin("copies between GPUs")
	from.send(b, from.address)
	var rates []float64
	for range copies {
		rates = append(rates, copyBytes/1e6/from.seconds(func() {
			t.call("cuMemcpyPeerAsync", to.address, to.context, from.address, from.context, copyBytes, 0)
		}))
	}
	to.makeCurrent()
	to.receive(b, to.address)
	bothWays("cuCtxDisablePeerAccess")
	return median(rates)
}
