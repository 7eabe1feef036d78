package fleet

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// ShortageOf returns the check which shows that the device plugin or the DRA driver has stopped offering working GPUs, or nil.
func ShortageOf(h faults.Health) *fettlev1alpha1.HostCheck {
	withdrawn := faults.HasWithdrawnGPUs(h.Node, h.Host)
	if !h.Reporting || !withdrawn && !faults.HasUnhealthyGPUs(h.Node) {
		return nil
	}
	for i := range h.Checks {
		if c := &h.Checks[i]; builtin.Reason(c.Reason).WithholdsGPUs && !h.IsExplainedShortage(c) {
			return c
		}
	}
	return nil
}
