package ipmi

import (
	"errors"
	"fmt"
	"time"

	"github.com/bougou/go-ipmi/pkg/command/sensor"
	"github.com/bougou/go-ipmi/pkg/command/storage"
	"github.com/bougou/go-ipmi/pkg/open"
	"github.com/bougou/go-ipmi/pkg/types"
)

// minRecordAge limits how often new timestamps cause the records to be read again, in case a BMC keeps changing them.
const minRecordAge = time.Hour

// scanner reads sensors, and caches their records.
type scanner struct {
	records []record
	// info describes the repository from which the records were read, at the time loaded.
	info   storage.GetSDRRepoInfoResponse
	loaded time.Time
}

func (s *scanner) scan(bmc transport, now time.Time) (sensors []Sensor, err error) {
	defer func() {
		if err != nil { // the BMC may be restarting with new firmware
			s.loaded = time.Time{}
		}
	}()
	if err := s.refreshRecords(bmc, now); err != nil {
		return nil, err
	}
	for _, r := range s.records {
		read, err := readSensor(bmc, r)
		if err != nil {
			return nil, err
		}
		sensors = append(sensors, read)
	}
	return sensors, nil
}

func (s *scanner) refreshRecords(bmc transport, now time.Time) error {
	info, err := repositoryInfo(bmc)
	if err != nil {
		return err
	}
	recent := now.Sub(s.loaded) < minRecordAge && info.RecordCount == s.info.RecordCount
	if recent || info == s.info {
		return nil
	}
	var records []record
	if info.RecordCount > 0 {
		if records, err = readRecords(bmc); err != nil {
			return err
		}
	}
	*s = scanner{records: records, info: info, loaded: now}
	return nil
}

func repositoryInfo(bmc transport) (info storage.GetSDRRepoInfoResponse, err error) {
	err = call(bmc, 0, &storage.GetSDRRepoInfoRequest{}, &info)
	return info, err
}

// readSensor fails only if the whole BMC does.
func readSensor(bmc transport, r record) (Sensor, error) {
	var reading sensor.GetSensorReadingResponse
	err := call(bmc, r.lun, &sensor.GetSensorReadingRequest{SensorNumber: r.number}, &reading)
	r.Unavailable = err != nil || reading.ReadingUnavailable || reading.SensorScanningDisabled
	switch {
	case !r.Unavailable:
		if states := reading.State.Bytes(); len(states) > 0 {
			r.States = states[0]
		}
	case errors.Is(err, types.CodeRequestedDataNotPresent):
		err = nil
	case isRejection(err): // a broken sensor and a silent BMC have the same codes
		_, err = repositoryInfo(bmc)
	}
	return r.Sensor, err
}

var errMalformed = errors.New("the response is too short")

// isRejection reports whether a failed call got a response.
func isRejection(err error) bool {
	_, hasCode := errors.AsType[types.CompletionCode](err)
	return hasCode || errors.Is(err, errMalformed)
}

func call(bmc transport, lun uint8, request types.Request, response types.Response) error {
	command := request.Command()
	data, err := bmc.roundTrip(open.Request{NetFn: uint8(command.NetFn), Cmd: command.ID, LUN: lun, Data: request.Pack()})
	switch {
	case err != nil:
		return err
	case len(data) > 0 && data[0] != 0:
		return fmt.Errorf("%s: %w", command.Name, types.CompletionCode(data[0]))
	case len(data) == 0 || response.Unpack(data[1:]) != nil:
		return fmt.Errorf("%s: %w", command.Name, errMalformed)
	}
	return nil
}
