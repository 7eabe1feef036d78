package bundle

import (
	"fmt"
	"strings"
	"testing"
)

func TestConfigOfAMaintenanceStepIsRemoved(t *testing.T) {
	work := map[string]any{"maintenance": map[string]any{"name": "m", "config": map[string]any{"a.conf": "private"}}}
	if new(redactor).fields(work); strings.Contains(fmt.Sprint(work), "private") {
		t.Errorf("got %v", work)
	}
}

func TestCausesOfAGPUTestAreRedacted(t *testing.T) {
	test := map[string]any{"unavailable": "token=hunter2", "last": map[string]any{"gpus": []any{map[string]any{"message": "token=hunter2"}}}}
	if new(redactor).messages(test); strings.Contains(fmt.Sprint(test), "hunter2") {
		t.Errorf("got %v", test)
	}
}

func TestText(t *testing.T) {
	var r redactor
	r.hide("a long value\n  second line\ntrue")
	for in, want := range map[string]string{
		"got a long value, then second line: true":                            "got [redacted], then [redacted]: true",
		"Authorization: Bearer abc.def-12345":                                 "Authorization: Bearer [redacted]",
		"eyJhbGciOiJSUzI1NiJ9.eyJzdWIiOiJ4In0.c2ln rejected":                  "[redacted] rejected",
		"pull https://user:pass@registry/x":                                   "pull https://[redacted]registry/x",
		`GET /x?api_key=abc&y=1 password="abc" {"token": "abc"}`:              `GET /x?api_key=[redacted]&y=1 password="[redacted]" {"token": "[redacted]"}`,
		"-----BEGIN EC PRIVATE KEY-----\nabc\n-----END EC PRIVATE KEY-----\n": "[redacted]\n",
		"the API server rejects the agent's token: it expired":                "the API server rejects the agent's token: it expired",
	} {
		if got := r.text(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

func TestEvidenceIsRedactedAlsoInRecords(t *testing.T) {
	const record = `{"status":{"evidence":{"faults":[{"message":"a\u003clong value","kernelLog":["Xid 79 password=hunter2"]}]}}}`
	object := map[string]any{
		"metadata": map[string]any{"annotations": map[string]any{"fettle.dev/record": record, "fettle.dev/maintenance-records": record}},
		"status":   map[string]any{"kernelLog": []any{"Xid 79 password=hunter2"}},
	}
	var r redactor
	r.hide("a<long value")
	r.messages(object)
	if got := fmt.Sprint(object); strings.Contains(got, "hunter2") || strings.Contains(got, "long value") || strings.Count(got, "Xid 79") != 3 {
		t.Errorf("got %s", got)
	}
}
