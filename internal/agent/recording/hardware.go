package recording

import (
	"path"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/hardware"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
)

// learnHardware returns the parts of a host, and learns their identifiers, which a log may contain without a label.
func (a *anonymizer) learnHardware(live probes.Env, nvml nvidia.Recording) *fettlev1alpha1.HostHardware {
	var sample *protocol.Sample
	if nvml.Reading != nil && len(nvml.Reading.Sample.Devices) > 0 {
		sample = &nvml.Reading.Sample
		for _, d := range sample.Devices {
			a.add(kindSerial, d.Serial)
			a.add(kindSerial, d.Platform.Chassis)
		}
	}
	h := hardware.ReadWithin(hardwareTimeout, live.Host, live.NVIDIA, sample)
	a.learnID(&h.System.Serial)
	a.learnID(&h.Location.Chassis)
	for _, d := range fettlev1alpha1.DevicesIn(h.GPUs, h.RDMACards) {
		a.learnID(&d.Serial)
		a.learnID(&d.UUID)
		if strings.Contains(d.UUID, ":") { // logs and device names also show a GUID as one number
			a.add(kindSerial, strings.ReplaceAll(d.UUID, ":", ""))
		}
	}
	return h
}

// hardwareTimeout limits the wait for the parts, because a host with a hung driver is worth recording.
const hardwareTimeout = 30 * time.Second

// learnID learns an identifier unless it has a shape. It clears one that is too short to be replaced in other texts.
func (a *anonymizer) learnID(id *string) {
	if a.hex.MatchString(*id) {
		return
	}
	a.add(kindSerial, *id)
	if a.words[strings.ToLower(*id)] == "" {
		*id = ""
	}
}

// mapHardware returns a copy in which change has been applied to every text that could identify the host.
func mapHardware(h *fettlev1alpha1.HostHardware, change func(string) string) *fettlev1alpha1.HostHardware {
	h = h.DeepCopy()
	h.System.Serial = change(h.System.Serial)
	h.Location.Chassis = change(h.Location.Chassis)
	h.Location.Clique = change(h.Location.Clique)
	for _, d := range fettlev1alpha1.DevicesIn(h.GPUs, h.RDMACards) {
		d.Name = change(d.Name)
		d.Serial = change(d.Serial)
		d.UUID = change(d.UUID)
	}
	return h
}

// vpdMarker is all that a check reads from a card's Vital Product Data.
const vpdMarker = "SW_MNG"

// withoutProductData removes the rest of that data, because vendors store identifiers in binary fields of their own.
func withoutProductData(files hostfs.Snapshot) hostfs.Snapshot {
	for name, entry := range files {
		if path.Base(name) != "vpd" {
			continue
		}
		kept := hostfs.Entry{Type: entry.Type, Target: entry.Target, Errno: entry.Errno}
		if strings.Contains(entry.Text+string(entry.Bytes), vpdMarker) {
			kept.Text = vpdMarker
		}
		files[name] = kept
	}
	return files
}
