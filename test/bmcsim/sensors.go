package bmcsim

import (
	"fmt"
	"strings"
)

// Sensor is a sensor of the simulated BMC.
type Sensor struct {
	Name                                              string
	number, sensorType, readingType, entity, instance byte
}

// Reading is a fan's speed in units of 100 RPM, or the states of another sensor, which can be combined with |.
type Reading uint8

// Readings of fans, of supplies, and of the redundancy sensors.
const (
	FanRunning Reading = 80
	FanTooSlow Reading = 8
	FanStopped Reading = 0

	SupplyAbsent    Reading = 0
	SupplyOK        Reading = 1 << 0
	SupplyFailed    Reading = SupplyOK | 1<<1
	SupplyPredicted Reading = SupplyOK | 1<<2
	SupplyInputLost Reading = SupplyOK | 1<<3

	Redundant      Reading = 1 << 0
	RedundancyLost Reading = 1 << 1
)

// The redundancy sensors.
var (
	FanRedundancy   = Sensor{Name: "Fan Redundancy", number: 0x40, sensorType: 0x04, readingType: 0x0b, entity: 0x1e}
	PowerRedundancy = Sensor{Name: "PS Redundancy", number: 0x41, sensorType: 0x08, readingType: 0x0b, entity: 0x13}
)

const (
	fans         = 12
	supplies     = 6
	temperatures = 100
	// analog is the reading type of a sensor with thresholds.
	analog = 0x01
)

// Fan returns a fan. The first is 1.
func Fan(n byte) Sensor {
	return Sensor{Name: fmt.Sprint("FAN", n), number: 0x10 + n, sensorType: 0x04, readingType: analog, entity: 0x1d, instance: n}
}

// Supply returns a power supply. The first is 1.
func Supply(n byte) Sensor {
	return Sensor{Name: fmt.Sprintf("PSU%d Status", n), number: 0x30 + n, sensorType: 0x08, readingType: 0x6f, entity: 0x0a, instance: n}
}

// setupCommands returns commands of ipmi_sim_cmd(5).
func setupCommands() string {
	commands := []string{"mc_setbmc 0x20", "mc_add 0x20 0 no-device-sdrs 1 1 0 0x07 0 1", "sel_enable 0x20 100 0x0a"}
	add := func(s Sensor, scanning string, r Reading) {
		commands = append(commands, s.addCommands(scanning)...)
		commands = append(commands, s.setCommands(r)...)
	}
	for i := range byte(temperatures) {
		add(Sensor{Name: fmt.Sprint("Temp", i), number: 0x80 + i, sensorType: 0x01, readingType: analog, entity: 0x07}, "scanning", 40)
	}
	for i := range byte(fans) {
		add(Fan(i+1), "scanning", FanRunning)
	}
	add(Fan(fans+1), "no-scanning", FanStopped)
	for i := range byte(supplies) {
		add(Supply(i+1), "scanning", SupplyOK)
	}
	add(Supply(supplies+1), "scanning", SupplyAbsent)
	add(FanRedundancy, "scanning", Redundant)
	add(PowerRedundancy, "scanning", Redundant)
	return strings.Join(commands, "\n") + "\nmc_enable 0x20\n"
}

func (s Sensor) addCommands(scanning string) []string {
	commands := []string{
		fmt.Sprintf("sensor_add 0x20 0 %d %d %d", s.number, s.sensorType, s.readingType),
		fmt.Sprintf("main_sdr_add 0x20 % #x", s.record()),
		fmt.Sprintf("sensor_set_event_support 0x20 0 %d enable %s per-state%s", s.number, scanning, strings.Repeat(" 000000000000000", 4)),
	}
	if s.readingType == analog {
		commands = append(commands, fmt.Sprintf("sensor_set_threshold 0x20 0 %d readable 000111 0 0 0 5 10 15", s.number))
	}
	return commands
}

func (s Sensor) setCommands(to Reading) (commands []string) {
	if s.readingType == analog {
		return []string{fmt.Sprintf("sensor_set_value 0x20 0 %d %d 0", s.number, to)}
	}
	for bit := 3; bit >= 0; bit-- {
		commands = append(commands, fmt.Sprintf("sensor_set_bit 0x20 0 %d %d %d 0", s.number, bit, to>>bit&1))
	}
	return commands
}

// record returns a full record for an analog sensor, and otherwise a compact one. See IPMI 2.0, sections 43.1 and 43.2.
func (s Sensor) record() []byte {
	r := make([]byte, 47)
	copy(r, []byte{0, 0, 0x51, 0x01, 0, 0x20, 0, s.number, s.entity, s.instance, 0x7f, 0x44, s.sensorType, s.readingType})
	if s.readingType == analog {
		r[15] = 0x70 // the lower thresholds are compared
		r[18] = 0x07 // and can be read
		r[21] = 18   // RPM
		r[24] = 100  // per unit of the reading
	} else {
		r = r[:31]
		r[3] = 0x02
		r[18] = 0x0f // four states
	}
	r = append(r, 0xc0|byte(len(s.Name)))
	r = append(r, s.Name...)
	r[4] = byte(len(r) - 5)
	return r
}
