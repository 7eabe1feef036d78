package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the raid-arrays check.
const (
	ArrayFailed     = "ArrayFailed"
	ArrayDegraded   = "ArrayDegraded"
	ArrayInactive   = "ArrayInactive"
	ArrayUnreadable = "ArrayUnreadable"
)

// arraysReasons is part of the public API.
var arraysReasons = reasons.Table{
	{Name: ArrayFailed, Severity: reasons.Fatal, Class: reasons.Broken, Description: "a software RAID array of the node has lost more disks than its level tolerates, or is inactive since then", Diagnosis: "run mdadm --detail for the array", Action: "reconnect or replace the array's missing disks"},
	kernellog.VolumeFailedReason,
	{Name: ArrayDegraded, Severity: reasons.Degraded, Class: reasons.NeedsVisit, Description: "a software RAID array is missing disks", Diagnosis: "find the failed disk with mdadm --detail", Action: "replace the failed disk, and add the new one to the array"},
	{Name: ArrayInactive, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a software RAID array was assembled but not started, usually because disks are missing", Action: "run mdadm --detail for the array; if it does not belong to this host, stop it with mdadm --stop"},
	{Name: ArrayUnreadable, Severity: reasons.Unknown, Description: "the state of a software RAID array could not be read", Action: "see the message; the agent needs the host's /sys"},
}

// Arrays is the "raid-arrays" check. It verifies that the host's software RAID arrays have all their disks.
//
// It reads md/{array_state,level,degraded,raid_disks,sync_action} of each array in /sys/block.
var Arrays = probes.Define(probes.Kind{
	Name:        "raid-arrays",
	Condition:   "fettle.dev/StorageReady",
	Description: "Checks that the host's software RAID arrays (md) are active and have all their disks.",
	Reads:       "state, level and missing disks in /sys/block/md*/md, and the mount table",
	Needs:       "the host's /sys",
	Costs:       "one directory listing, and a few small files per array",
	Reasons:     arraysReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
}, func() struct{} { return struct{}{} }, func(env probes.Env, _ struct{}) probes.Probe {
	p := &arraysProbe{host: env.Host, storage: env.Storage, baselines: env.Baselines}
	env.Baselines.Load(podArraysBaseline, &p.ofPods)
	env.Baselines.LoadPreviousBoot(arraysBaseline, &p.last)
	env.Baselines.Load(arraysBaseline, &p.last)
	if p.last.Failed { // the agent may not reach its first run
		env.Baselines.Save(arraysBaseline, p.last)
	}
	return p
})

// blockPath contains a directory for each block device except partitions.
const blockPath = "/sys/block"

const (
	arraysBaseline    = "raid-arrays"
	podArraysBaseline = "raid-arrays/pods"
)

type arraysProbe struct {
	host      *hostfs.Root
	storage   func([]*mountinfo.Info) blockdev.Storage
	baselines *baselines.Store
	last      arraysHistory
	// ofPods names the arrays that were one pod's volume when they were last mounted.
	ofPods []string
}

// arraysHistory is what the last run found. After a reboot, a failed array is only inactive, and can have another name.
type arraysHistory struct {
	Failed bool `json:"failed"`
	// Inactive names the arrays that were inactive without having failed.
	Inactive []string `json:"inactive"`
}

func (p *arraysProbe) Run(context.Context) health.Result {
	names, err := blockDevices(p.host, "md")
	if err != nil {
		return probes.ResultFor(arraysReasons, ArrayUnreadable, "%v", err)
	}
	p.findOwners(names)
	found := findings{}
	arrays := 0
	for _, name := range names {
		a, err := p.read(name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue // the array was removed
		case err != nil:
			return probes.ResultFor(arraysReasons, ArrayUnreadable, "%v", err)
		case a.state == "clear", a.state == "inactive" && p.isContainer(name):
			continue // an md device without an array
		}
		arrays++
		reason, detail := a.evaluate()
		if reason == ArrayInactive && p.last.Failed && !slices.Contains(p.last.Inactive, name) {
			reason = ArrayFailed
			detail += " after a failure"
		}
		if reason == ArrayFailed && slices.Contains(p.ofPods, name) {
			reason = kernellog.VolumeFailed
		}
		found.add(reason, name, detail)
	}
	if _, failed := found[ArrayFailed]; failed || p.last.Failed {
		p.last = arraysHistory{Failed: failed, Inactive: found[ArrayInactive].subjects}
		p.baselines.Save(arraysBaseline, p.last)
	}
	if arrays == 0 {
		return probes.NotApplicable("the host has no software RAID array")
	}
	return found.result(arraysReasons, "all software RAID arrays are complete")
}

// findOwners updates ofPods. A failed array outlasts its pod, as can its driver's mount. One with the volumes of several pods is the
// node's, because new pods would get theirs from it.
func (p *arraysProbe) findOwners(arrays []string) {
	var ofPods []string
	if len(arrays) > 0 {
		mounts, _ := blockdev.Mounts(p.host) // the owners then stay the same
		storage := p.storage(mounts)
		ofPods = slices.DeleteFunc(slices.Clone(arrays), func(name string) bool {
			owner := storage.OwnerOfDisk(name)
			staysWithPod := slices.Contains(p.ofPods, name) && (owner == blockdev.NotMounted || p.hasFailed(name))
			return owner != blockdev.OnePod && !staysWithPod
		})
	}
	if !slices.Equal(ofPods, p.ofPods) {
		p.ofPods = ofPods
		p.baselines.Save(podArraysBaseline, ofPods)
	}
}

func (p *arraysProbe) hasFailed(name string) bool {
	a, err := p.read(name)
	reason, _ := a.evaluate()
	return err == nil && reason == ArrayFailed
}

// isContainer reports whether the device is a container for arrays with firmware metadata (Intel IMSM, DDF). A
// container is always inactive.
func (p *arraysProbe) isContainer(name string) bool {
	metadata, _ := readSysfs(p.host, path.Join(blockPath, name, "md/metadata_version")) // not a container if the file is unreadable
	return metadata == "external:imsm" || metadata == "external:ddf"
}

// array is the sysfs state of a software RAID array.
type array struct {
	name, state, level, action string
	missing, disks             int
}

func (p *arraysProbe) read(name string) (array, error) {
	at := path.Join(blockPath, name, "md")
	a := array{name: name}
	var err error
	if a.state, err = readSysfs(p.host, at+"/array_state"); err != nil || a.state == "clear" {
		return a, err
	}
	if a.state == "" {
		return a, fmt.Errorf("%s/array_state is empty", at)
	}
	if a.level, err = readSysfs(p.host, at+"/level"); err != nil {
		return a, err
	}
	// RAID levels without redundancy do not have the remaining files.
	if a.missing, err = readSysfsInt(p.host, at+"/degraded"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return a, err
	}
	if a.disks, err = readSysfsInt(p.host, at+"/raid_disks"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return a, err
	}
	a.action, _ = readSysfs(p.host, at+"/sync_action") // only used in the message
	return a, nil
}

// evaluate returns the array's problem. reason is empty if it is healthy.
func (a array) evaluate() (reason, detail string) {
	switch {
	case a.state == "broken", a.exceedsRedundancy():
		return ArrayFailed, fmt.Sprintf("%s (%s) has failed", a.name, a.level)
	case a.state == "inactive":
		return ArrayInactive, a.name + " is inactive"
	case a.missing > 0 && a.action == "recover":
		return ArrayDegraded, fmt.Sprintf("%s (%s) is missing disks and is rebuilding", a.name, a.level)
	case a.missing > 0:
		return ArrayDegraded, fmt.Sprintf("%s (%s) is missing disks", a.name, a.level)
	}
	return "", ""
}

// exceedsRedundancy reports whether more disks are missing than the RAID level tolerates. It returns false for raid10,
// where that depends on which disks are missing.
func (a array) exceedsRedundancy() bool {
	switch a.level {
	case "raid4", "raid5":
		return a.missing > 1
	case "raid6":
		return a.missing > 2
	case "raid1":
		return a.disks > 0 && a.missing >= a.disks
	}
	return false
}

// blockDevices returns the names of the block devices that start with prefix followed by a digit.
func blockDevices(host *hostfs.Root, prefix string) ([]string, error) {
	entries, err := host.ReadDir(blockPath)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if rest, found := strings.CutPrefix(e.Name(), prefix); found && rest != "" && rest[0] >= '0' && rest[0] <= '9' {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// readSysfs returns the trimmed content of a sysfs file.
func readSysfs(host *hostfs.Root, file string) (string, error) {
	content, err := host.ReadFile(file)
	return strings.TrimSpace(string(content)), err
}

func readSysfsInt(host *hostfs.Root, file string) (int, error) {
	text, err := readSysfs(host, file)
	if err != nil || text == "" { // empty for an array that is not assembled
		return 0, err
	}
	text, _, _ = strings.Cut(text, " (") // during a reshape, the old value follows in parentheses
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0, fmt.Errorf("%s: %q is not a number", file, text)
	}
	return n, nil
}

// findings collects problems by reason.
type findings map[string]struct{ subjects, details []string }

func (f findings) add(reason, subject, detail string) {
	if reason != "" {
		all := f[reason]
		all.subjects, all.details = append(all.subjects, subject), append(all.details, detail)
		f[reason] = all
	}
}

// result returns the worst reason, which is the first in the table, with all its descriptions. Without findings, it
// returns OK with okMessage.
func (f findings) result(table reasons.Table, okMessage string) health.Result {
	var faults health.Result
	for _, r := range table {
		if all, found := f[r.Name]; found {
			faults = health.First(faults, probes.ResultFor(table, r.Name, "%s", strings.Join(all.details, "; ")).About(all.subjects...))
		}
	}
	return health.First(faults, probes.OK("%s", okMessage))
}
