package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
)

// HardwareComparison lists the nodes that differ from others of their model.
type HardwareComparison struct {
	// Compared is the number of nodes that share their model with another.
	Compared    int                  `json:"compared"`
	Differences []HardwareDifference `json:"differences"`
	// NotCompared has the nodes that report no model, or are the only one of theirs.
	NotCompared []string `json:"notCompared"`
	Versions    Versions `json:"versions"`
}

// HardwareDifference is an unusual value of one property within a model.
type HardwareDifference struct {
	// Model names the system and its GPUs.
	Model    string   `json:"model"`
	Property string   `json:"property"`
	Value    string   `json:"value"`
	Nodes    []string `json:"nodes"`
	// Usual is the most frequent value, which UsualCount nodes have. In a tie, both are absent and every value is listed.
	Usual      string `json:"usual,omitempty"`
	UsualCount int    `json:"usualCount,omitempty"`
}

// nodesByValue groups the names of nodes.
type nodesByValue map[string][]string

// mostFrequent returns the value with the most nodes, and whether no other has as many.
func (g nodesByValue) mostFrequent() (best string, unique bool) {
	most := 0
	for _, value := range slices.Sorted(maps.Keys(g)) {
		switch count := len(g[value]); {
		case count > most:
			best = value
			most = count
			unique = true
		case count == most:
			unique = false
		}
	}
	return best, unique
}

// groupings has a nodesByValue for each key.
type groupings map[string]nodesByValue

func (g groupings) add(key, value, node string) {
	if g[key] == nil {
		g[key] = nodesByValue{}
	}
	g[key][value] = append(g[key][value], node)
}

// CompareHardware compares the drivers, the firmware and the device counts of each model. It uses Nodes and Hosts.
func (o *Objects) CompareHardware() HardwareComparison {
	c := HardwareComparison{Differences: []HardwareDifference{}, NotCompared: []string{}, Versions: o.Versions()}
	hosts := Index(o.Hosts)
	for model, nodes := range o.NodesByModel(hosts) {
		if model == "" || len(nodes) == 1 {
			c.NotCompared = append(c.NotCompared, nodes...)
			continue
		}
		c.Compared += len(nodes)
		properties := groupings{}
		for _, node := range slices.Sorted(slices.Values(nodes)) {
			for property, value := range hardwareProperties(hosts[node].Status.Hardware) {
				properties.add(property, value, node)
			}
		}
		for property, values := range properties {
			c.Differences = append(c.Differences, unusualValues(model, property, values)...)
		}
	}
	slices.Sort(c.NotCompared)
	slices.SortFunc(c.Differences, func(a, b HardwareDifference) int {
		return cmp.Or(cmp.Compare(a.Model, b.Model), cmp.Compare(a.Property, b.Property), cmp.Compare(a.Value, b.Value))
	})
	return c
}

func unusualValues(model, property string, values nodesByValue) (all []HardwareDifference) {
	usual, unique := values.mostFrequent()
	if !unique {
		usual = ""
	}
	for value, nodes := range values {
		if value != usual {
			all = append(all, HardwareDifference{Model: model, Property: property, Value: value, Nodes: nodes, Usual: usual, UsualCount: len(values[usual])})
		}
	}
	return all
}

// NodesByModel groups the nodes by their system and their kind of GPU. The model is "" if neither is known. A node that cannot name
// its GPUs may have lost them or their driver, so it joins the largest group of its system.
func (o *Objects) NodesByModel(hosts map[string]*fettlev1alpha1.Host) map[string][]string {
	systems := groupings{}
	for i := range o.Nodes {
		node := &o.Nodes[i]
		h := HostOf(node, hosts[node.Name]).Status.Hardware
		switch {
		case h == nil:
			systems.add("", "", node.Name)
		case h.System.Model == "":
			systems.add(node.Labels[corev1.LabelInstanceTypeStable], gpuModel(h), node.Name)
		default:
			systems.add(strings.TrimSpace(h.System.Vendor+" "+h.System.Model), gpuModel(h), node.Name)
		}
	}
	models := nodesByValue{}
	for system, byGPU := range systems {
		if unnamed := byGPU[""]; system != "" {
			delete(byGPU, "")
			largest, _ := byGPU.mostFrequent()
			byGPU[largest] = append(byGPU[largest], unnamed...)
		}
		for gpu, nodes := range byGPU {
			model := strings.Trim(system+", "+gpu, ", ")
			models[model] = append(models[model], nodes...)
		}
	}
	return models
}

// gpuModel returns the model of most GPUs of a host, or "". One that has never been readable has only its PCI IDs for a model.
func gpuModel(h *fettlev1alpha1.HostHardware) string {
	models := nodesByValue{}
	for _, p := range parts.Of(h) {
		if p.Kind == fettlev1alpha1.PartGPU && cmp.Or(parts.ID(p), p.Firmware) != "" {
			models[p.Model] = append(models[p.Model], p.Address)
		}
	}
	model, _ := models.mostFrequent()
	return model
}

// hardwareProperties returns the values that a host reports, by the name of their property.
func hardwareProperties(h *fettlev1alpha1.HostHardware) map[string]string {
	all := map[string]string{"BIOS": h.System.BIOSVersion, "GPU driver": h.GPUDriver}
	counts := map[fettlev1alpha1.PartKind]int{}
	firmware := map[string][]string{}
	for _, p := range parts.Of(h) {
		if p.State != fettlev1alpha1.DeviceMissing {
			counts[p.Kind]++
		}
		if p.State == "" && p.Firmware != "" {
			property := cmp.Or(p.Model, parts.Noun(p.Kind)) + " firmware"
			firmware[property] = append(firmware[property], p.Firmware)
		}
	}
	for property, versions := range firmware {
		all[property] = strings.Join(sets.List(sets.New(versions...)), ", ")
	}
	if h.Omitted == 0 || len(h.RDMACards) > 0 { // a Host omits GPUs last
		all["GPU count"] = strconv.Itoa(counts[fettlev1alpha1.PartGPU])
		all["RDMA device count"] = strconv.Itoa(counts[fettlev1alpha1.PartRDMACard] + int(h.Omitted))
	}
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	return all
}
