package ipmi

import (
	"errors"
	"fmt"
	"time"

	"github.com/bougou/go-ipmi/pkg/command/storage"
	"github.com/bougou/go-ipmi/pkg/types"
)

const (
	// endOfRecords follows the ID of the last record.
	endOfRecords = 0xffff
	// chunkSize fits into the smallest message buffer of a BMC, and is enough for isWanted.
	chunkSize = 16
	// maxAttempts limits the requests for one chunk, and retryDelay separates them.
	maxAttempts = 5
	retryDelay  = 200 * time.Millisecond
)

// repository reads the BMC's sensor data records.
type repository struct {
	bmc         transport
	reservation uint16
}

// readRecords takes one request for most records, and up to four for each wanted one.
func readRecords(bmc transport) (all []record, err error) {
	r := repository{bmc: bmc}
	if err := r.reserve(); err != nil {
		return nil, err
	}
	visited := map[uint16]bool{endOfRecords: true}
	for id := uint16(0); !visited[id]; {
		visited[id] = true
		data, next, err := r.read(id)
		if err != nil {
			return nil, err
		}
		all = append(all, parseRecord(data)...)
		if len(all) > MaxSensors {
			return nil, ErrTooManySensors
		}
		id = next
	}
	nameUniquely(all)
	return all, nil
}

// reserve ignores a rejection, because some BMCs need no reservation.
func (r *repository) reserve() error {
	var response storage.ReserveSDRRepoResponse
	if err := call(r.bmc, 0, &storage.ReserveSDRRepoRequest{}, &response); err != nil && !isRejection(err) {
		return err
	}
	r.reservation = response.ReservationID
	return nil
}

// read returns a wanted record, or the start of any other.
func (r *repository) read(id uint16) (data []byte, next uint16, err error) {
	head, err := r.readChunk(id, 0, chunkSize)
	if isRejection(err) { // the record may be shorter than a chunk
		header, headerErr := r.readChunk(id, 0, types.SDRRecordHeaderSize)
		if headerErr == nil && sizeOf(header.RecordData) < chunkSize {
			return nil, header.NextRecordID, nil
		}
	}
	if err != nil {
		return nil, 0, err
	}
	for data = head.RecordData; isWanted(data) && len(data) < sizeOf(data); {
		chunk, err := r.readChunk(id, len(data), min(chunkSize, sizeOf(data)-len(data)))
		if err != nil {
			return nil, 0, err
		}
		if len(chunk.RecordData) == 0 {
			break
		}
		data = append(data, chunk.RecordData...)
	}
	return data, head.NextRecordID, nil
}

func sizeOf(head []byte) int {
	if len(head) <= atLength {
		return 0
	}
	return types.SDRRecordHeaderSize + int(head[atLength])
}

// readChunk retries, because any other client of the BMC cancels the reservation when it lists the sensors.
func (r *repository) readChunk(id uint16, offset, size int) (chunk storage.GetSDRResponse, err error) {
	for range maxAttempts {
		err = call(r.bmc, 0, &storage.GetSDRRequest{ReservationID: r.reservation, RecordID: id, ReadOffset: uint8(offset), ReadBytes: uint8(size)}, &chunk)
		if !errors.Is(err, types.CodeReservationCanceled) && !errors.Is(err, types.CodeNodeBusy) {
			return chunk, err
		}
		time.Sleep(retryDelay)
		if err := r.reserve(); err != nil {
			return chunk, err
		}
	}
	return chunk, fmt.Errorf("%w, in %d attempts", err, maxAttempts)
}
