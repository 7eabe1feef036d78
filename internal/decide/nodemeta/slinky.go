package nodemeta

import (
	"strings"

	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/text"
)

// SlurmReasonAnnotation is read by Slinky when it drains the Slurm node of a cordoned node.
const SlurmReasonAnnotation = "nodeset.slinky.slurm.net/node-cordon-reason"

const maxSlurmReason = 256

// slurmReason returns the value of SlurmReasonAnnotation. It is "" if the cordon or the present reason is not Fettle's.
func (d *decisionBuilder) slurmReason(w *Disruption) string {
	record := d.decidedAnnotation(CordonRecord)
	kept := d.decidedAnnotation(RuntimeCordonAnnotation) != ""
	reason := w.Reason
	if rack := racks.Reason(d.decidedAnnotation(racks.CordonAnnotation)); rack != "" {
		reason = rack.Describe()
	}
	switch {
	case reason == "", !d.endsCordoned():
		return ""
	case record == "" && kept:
		reason = "runtimeRequiredCordonAfter is set; uncordon the node to use it"
	case record != ours && record != inherited && !kept:
		return ""
	}
	present, found := d.node.Annotations[SlurmReasonAnnotation]
	if entry, recorded := d.readOptOuts(OptOutAnnotationRecord)[SlurmReasonAnnotation]; found && (!recorded || entry.Set != present) {
		return ""
	}
	oneLine := strings.Join(strings.Fields(reason), " ")
	return text.Truncate("fettle: "+text.Escape(oneLine), maxSlurmReason)
}
