package ipmi

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bougou/go-ipmi/pkg/open"
	"github.com/bougou/go-ipmi/pkg/types"
)

type transportFunc func(open.Request) []byte

func (f transportFunc) roundTrip(r open.Request) ([]byte, error) { return f(r), nil }

// compact returns the record of a supply. changes maps offsets to other values.
func compact(name string, number byte, changes map[int]byte) []byte {
	r := make([]byte, 32)
	copy(r, []byte{0, 0, 0x51, 2, byte(27 + len(name)), 0x20, 0, number, 10, number, 0, 0, 0x08, 0x6f, 0x01, 0, 0, 0, 0x0a})
	r[31] = 0xc0 | byte(len(name))
	for at, value := range changes {
		r[at] = value
	}
	return append(r, name...)
}

// bmcWith returns a BMC whose sensors have their LUN and number as their states.
func bmcWith(records ...[]byte) transportFunc {
	return func(r open.Request) []byte {
		switch r.Cmd {
		case types.CommandGetSDRRepoInfo.ID:
			return append([]byte{0, 0x51, byte(len(records))}, make([]byte, 12)...)
		case types.CommandGetSensorReading.ID:
			return []byte{0, 0, 0xc0, r.LUN<<4 | r.Data[0]}
		case types.CommandGetSDR.ID:
			id := r.Data[2]
			end := int(r.Data[4]) + int(r.Data[5])
			if end > len(records[id]) {
				return []byte{0xca}
			}
			head := []byte{0, id + 1, 0}
			if int(id) == len(records)-1 {
				head = []byte{0, 0xff, 0xff}
			}
			return append(head, records[id][r.Data[4]:end]...)
		}
		return []byte{0xc1}
	}
}

func TestScanReadsTheKindsOfRecords(t *testing.T) {
	got, err := new(scanner).scan(bmcWith(
		[]byte{0, 0, 0x51, 0xc0, 3, 1, 2, 3}, // a short record of the vendor
		compact("Status", 1, nil),
		compact("Status \x00x", 2, nil),
		compact("PS ", 3, map[int]byte{23: 2, 24: 0x81}),
		compact("LUN 1", 5, map[int]byte{atLUN: 1}),
		compact("other owner", 6, map[int]byte{atOwner: 0x2c}),
		compact("watts", 7, map[int]byte{atReadingType: 1}),
		compact("truncated", 8, map[int]byte{31: 0xdf}),
	), time.Now())
	supply := func(name string, states uint8) Sensor {
		return Sensor{Name: name, Type: 0x08, ReadingType: 0x6f, Entity: Entity{10, states & 0x0f}, Defined: 0x0b, States: states}
	}
	want := []Sensor{supply("Status (01h 10.1)", 1), supply("Status (02h 10.2)", 2), supply("PS 1", 3), supply("PS 2", 4), supply("LUN 1", 0x15)}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, want)
	}
}

func TestScanSurvivesOneBadResponse(t *testing.T) {
	for name, c := range map[string]struct {
		command  types.Command
		response []byte
	}{
		"a cancelled reservation": {types.CommandGetSDR, []byte{0xc5}},
		"a busy BMC":              {types.CommandGetSDR, []byte{0xc0}},
		"an absent sensor":        {types.CommandGetSensorReading, []byte{0xcb}},
		"a sensor that times out": {types.CommandGetSensorReading, []byte{0xc3}},
		"an unavailable reading":  {types.CommandGetSensorReading, []byte{0, 0, 0xe0, 3}},
		"a disabled sensor":       {types.CommandGetSensorReading, []byte{0, 0, 0x80, 3}},
		"an empty response":       {types.CommandGetSensorReading, []byte{}},
	} {
		synctest.Test(t, func(t *testing.T) {
			healthy := bmcWith(compact("A", 1, nil), compact("B", 2, nil))
			sent := false
			got, err := new(scanner).scan(transportFunc(func(r open.Request) []byte {
				if sent || r.Cmd != c.command.ID {
					return healthy(r)
				}
				sent = true
				return c.response
			}), time.Now())
			if err != nil || len(got) != 2 || got[1].States != 2 || got[0].Unavailable != (c.command == types.CommandGetSensorReading) {
				t.Errorf("%s: got %+v, %v", name, got, err)
			}
		})
	}
}

func TestScanEndsWhenTheBMCStopsResponding(t *testing.T) {
	healthy := bmcWith(compact("PS", 1, map[int]byte{23: 8}))
	timeouts := 0
	_, err := new(scanner).scan(transportFunc(func(r open.Request) []byte {
		if timeouts == 0 && r.Cmd != types.CommandGetSensorReading.ID {
			return healthy(r)
		}
		timeouts++
		return []byte{0xc3}
	}), time.Now())
	if !errors.Is(err, types.CodeProcessTimeout) || timeouts != 2 {
		t.Errorf("got %v after %d timeouts", err, timeouts)
	}
}

func TestScanFindsNewRecords(t *testing.T) {
	var s scanner
	records := [][]byte{compact("A", 1, nil), compact("B", 2, nil)}
	for n := range len(records) + 1 {
		if got, err := s.scan(bmcWith(records[:n]...), time.Now()); err != nil || len(got) != n {
			t.Errorf("got %+v, %v from %d records", got, err, n)
		}
	}
}

func FuzzRecord(f *testing.F) {
	f.Add(compact("PS", 1, map[int]byte{23: 0x12}))
	f.Add(compact("a full record is longer", 1, map[int]byte{atRecordType: 1}))
	f.Fuzz(func(t *testing.T, data []byte) {
		sensors, _ := new(scanner).scan(bmcWith(data), time.Now())
		if slices.ContainsFunc(sensors, func(s Sensor) bool { return s.Name == "" }) {
			t.Errorf("a sensor has no name: %+v", sensors)
		}
	})
}
