package config_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// fileWithAllErrors contains every kind of error. The comment on each line lists the expected errors: each "!" is
// followed by the key and the start of the message.
const fileWithAllErrors = `nodeName: No_Node             # ! nodeName: "No_Node" is not a valid Node name
kubeconfig: [a]               # ! kubeconfig: got a list
stateDir: var/lib             # ! stateDir: "var/lib" is not an absolute path
hostroot: /                   # ! hostroot: unknown key "hostroot"; did you mean "hostRoot"?
heartbeat:
  interval: 50s               # ! heartbeat.interval: the interval 50s is not shorter than the lease duration 40.5s
  leaseDuration: 40500ms      # ! heartbeat.leaseDuration: 40.5s is not a whole number of seconds
  statusTimeout: 5            # ! heartbeat.statusTimeout: "5" has no unit
log:
  level: loud                 # ! log.level: "loud" is not one of the allowed values
  format: 7                   # ! log.format: must be a string; write "7" in quotes
log:                          # ! log: duplicate key; first set on line 9
  level: quiet                # ! log.level: "quiet" is not one of the allowed values
endpoints:
  socket: &here run/s         # ! endpoints.socket: "run/s" is not an absolute path
  statusFile: *here           # ! endpoints.statusFile: "run/s" is not an absolute path
  metricsAddress: localhost:80 # ! endpoints.metricsAddress: "localhost" is not an IP address
  allowRemote: !!bool "maybe" # ! : the value does not match its tag !!bool ! endpoints.allowRemote: got the string "maybe"
checks:
- name: disc                  # ! checks[0].name: unknown check "disc"
  interval: 10ms              # ! checks[0].interval: "10ms" is too small
  whatever: not validated, unknown kind
- interval: 999h              # ! checks[1].name: is required ! checks[1].interval: "999h" is too large
- kubelet                     # ! checks[2]: got the string "kubelet"
- name: exec                  # ! checks[3].name: "exec" is a template, not a check
  command: [bin/raid]         # ! checks[3].command[0]: "bin/raid" is a relative path
- name: RAID                  # ! checks[4].name: "RAID" is not a valid check name ! checks[4].command: is required
  kind: exec
  env: [A=b, s3cret, 5]       # ! checks[4].env[1]: is not of the form NAME=value ! checks[4].env[2]: must be a string; write the value in quotes
- name: raid
  kind: exce                  # ! checks[5].kind: unknown kind "exce"
  condition: DiskPressure     # ! checks[5].condition: "DiskPressure" is reserved for the kubelet
- name: raid                  # ! checks[6].name: duplicate check "raid"; first listed on line 30 ! checks[6].command: is required
  kind: exec
  timeout: 2m                 # ! checks[6].timeout: the timeout 2m0s is not shorter than the interval 1m0s
  dependsOn: [raid2, kubelet] # ! checks[6].dependsOn[0]: unknown check "raid2"
  colour: red                 # ! checks[6].colour: unknown key "colour"
- name: api
  kind: http
  url: ftp://a/               # ! checks[api].url: is not a valid http or https URL
  interval: often             # ! checks[api].interval: "often" is not a duration
  headers: ["s3cret", "A: b", "B"] # ! checks[api].headers[0]: is not a valid header ! checks[api].headers[2]: is not a valid header
  status: [200-204, 99]       # ! checks[api].status[1]: "99" is not a valid status code or range
  reason: broken              # ! checks[api].reason: "broken" is not a valid reason name
  dependsOn: [api, raid, registry] # ! checks[api].dependsOn[0]: the check depends on itself
  flapping:
    changes: 2                # ! checks[api].flapping.changes: 2 is too low: one failure and its recovery would count as flapping
    within: [1h]              # ! checks[api].flapping.within: got a list
- name: registry              # cycles are still found next to a duplicate name and another cycle
  kind: tcp
  address: registry           # ! checks[registry].address: "registry" is not a valid host:port
  dependsOn: [api]            # ! checks[registry].dependsOn: dependency cycle: api → registry → api
- name: data                  # ! checks[data].path: is missing
  kind: mount
  options: ["nodev,nosuid", ro] # ! checks[data].options[0]: "nodev,nosuid" is not a single option ! checks[data].options[1]: "ro" contradicts
  dependsOn: [scratch]
- name: scratch
  kind: mount
  path: /scratch/             # ! checks[scratch].path: "/scratch/" is not a clean path
  access: readonly            # ! checks[scratch].access: "readonly" is not one of the allowed values
  spaceFatalPercent: 20       # ! checks[scratch].spaceFatalPercent: the fatal threshold 20% is above the degraded threshold 10%
  spaceDegradedBytes: lots    # ! checks[scratch].spaceDegradedBytes: "lots" is not a valid size
  dependsOn: [data]           # ! checks[scratch].dependsOn: dependency cycle: data → scratch → data
- name: conntrack
  fatalPercent: 20            # ! checks[conntrack].fatalPercent: the fatal threshold 20% is below the degraded threshold
  failureThreshold: 0         # ! checks[conntrack].failureThreshold: "0" is too small
  staleAfter: 5s              # ! checks[conntrack].staleAfter: the verdict would become stale after 5s
- name: systemd-units
  units: [a.service, kubelet, a.service, 5] # ! checks[systemd-units].units[1]: "kubelet" is not a valid unit name ! checks[systemd-units].units[2]: a.service is also in units ! checks[systemd-units].units[3]: must be a string; write "5" in quotes
? [odd, key]                  # ! : invalid key: got a list
: 1
---                           # ! : unexpected second YAML document
a: 1
`

// Users should be able to fix a file in one pass.
func TestAllErrorsAreReportedAtOnce(t *testing.T) {
	_, err := config.Parse("f.yaml", []byte(fileWithAllErrors), catalogue.Kinds())
	errs, ok := errors.AsType[strictyaml.Errors](err)
	if !ok {
		t.Fatal(err)
	}
	byLine := map[int][]string{}
	for _, f := range errs {
		line, err := strconv.Atoi(strings.TrimPrefix(f.Where, "f.yaml:"))
		if err != nil {
			t.Errorf("error has no line number: %s", f)
		}
		if f.Allowed == "" && !strings.Contains(f.Problem, "duplicate ") {
			t.Errorf("error does not list the allowed values: %s", f)
		}
		byLine[line] = append(byLine[line], fmt.Sprintf("%s: %s", f.Key, f.Problem))
	}
	for i, line := range strings.Split(fileWithAllErrors, "\n") {
		_, comment, _ := strings.Cut(line, "# ! ")
		var want []string
		if comment != "" {
			want = strings.Split(comment, " ! ")
		}
		got := byLine[i+1]
		same := len(got) == len(want)
		for _, w := range want {
			same = same && containsPrefix(got, w)
		}
		if !same {
			t.Errorf("line %d, %s\n\tgot  %q\n\twant %q", i+1, line, got, want)
		}
	}
	if strings.Contains(err.Error(), "s3cret") {
		t.Error("output contains a secret")
	}
}

func containsPrefix(texts []string, prefix string) bool {
	for _, text := range texts {
		if strings.HasPrefix(text, prefix) {
			return true
		}
	}
	return false
}
