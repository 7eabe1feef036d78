package fleet

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestCompareHardware(t *testing.T) {
	const usual = `{system: {model: S, biosVersion: b1}, gpuDriver: d1, gpus: [{model: H100, firmware: v1, devices: [{address: a}, {address: b}]}],
  rdmaCards: [{model: CX7, firmware: f1, devices: [{address: c}, {address: d}]}]}`
	type texts = []string
	for name, test := range map[string]struct {
		// changes has the differences of the nodes that follow two usual ones.
		changes texts
		want    string
	}{
		"all alike":             {texts{`{system: {serial: other}}`}, ""},
		"driver":                {texts{`gpuDriver: d2`}, "[2] GPU driver d2/d1"},
		"unreported driver":     {texts{`gpuDriver: ""`}, ""},
		"tie":                   {texts{`gpuDriver: d2`, `gpuDriver: d2`}, "[0 1] GPU driver d1/; [2 3] GPU driver d2/"},
		"BIOS":                  {texts{`system: {biosVersion: b2}`}, "[2] BIOS b2/b1"},
		"firmware of the cards": {texts{`rdmaCards: [{firmware: f2}]`}, "[2] CX7 firmware f2/f1"},
		"firmware of one GPU":   {texts{`gpus: [{devices: [{}]}, {model: H100, firmware: v2, devices: [{address: b}]}]`}, "[2] H100 firmware v1, v2/v1"},
		"lost GPU":              {texts{`gpus: [{devices: [{}, {state: Missing}]}]`}, "[2] GPU count 1/2"},
		"no GPU":                {texts{`gpus: []`}, "[2] GPU count 0/2"},
		"GPUs without a driver": {texts{`gpus: [{model: "10de:2330", firmware: "", devices: [{}]}]`}, "[2] GPU count 1/2"},
		"omitted card":          {texts{`{omitted: 1, rdmaCards: [{devices: [{}]}]}`}, ""},
		"absent card":           {texts{`rdmaCards: [{devices: [{}]}]`}, "[2] RDMA device count 1/2"},
		"another system":        {texts{`{system: {model: T}, gpuDriver: d2}`}, "2"},
		"another GPU model":     {texts{`{gpus: [{model: L40}], gpuDriver: d2}`}, "2"},
		"no report":             {texts{`null`, `null`}, "2; 3"},
	} {
		o := &Objects{}
		for i, change := range append(texts{"{}", "{}"}, test.changes...) {
			host := fettlev1alpha1.Host{Name: fmt.Sprint(i)}
			for _, text := range (texts{usual, change}) {
				if err := yaml.UnmarshalStrict([]byte(text), &host.Status.Hardware); err != nil {
					t.Fatal(err)
				}
			}
			o.Hosts = append(o.Hosts, host)
			o.Nodes = append(o.Nodes, corev1.Node{ObjectMeta: host.ObjectMeta})
		}
		c := o.CompareHardware()
		found := c.NotCompared
		for _, d := range c.Differences {
			found = append(found, fmt.Sprintf("%v %s %s/%s", d.Nodes, d.Property, d.Value, d.Usual))
		}
		if got := strings.Join(found, "; "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
