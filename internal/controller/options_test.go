package controller

import (
	"strings"
	"testing"
)

func TestRuntimeRequiredTaintIsValidated(t *testing.T) {
	o := DefaultOptions()
	if err := o.Validate(); err != nil || o.nodeMetaSettings().Runtime.Key != "nodewright.nvidia.com" || !o.nodeMetaSettings().Mirror {
		t.Errorf("default options: got error %v and settings %+v", err, o.nodeMetaSettings())
	}
	o.RuntimeRequiredTaint = "example.com/key=value:NoSchedule"
	if err := o.Validate(); err == nil || !strings.Contains(err.Error(), "--runtime-required-taint") {
		t.Errorf("key that a rule could own: got error %v, want one that names the flag", err)
	}
}
