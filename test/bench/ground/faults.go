package ground

import (
	"fmt"
	"math/rand/v2"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

const (
	// RecordedTime is the time over which the faults of a record are spread.
	RecordedTime = 30 * 24 * time.Hour
	// A Host has usualFaults. One in a hundred has manyFaults, which fill its record.
	usualFaults, manyFaults = 5, 36
)

// pastFaults are repeated in each record.
var pastFaults = [usualFaults]fettlev1alpha1.HostFault{
	{Check: "gpu-xid", Reason: "XidResetRequired", Class: fettlev1alpha1.ClassBroken},
	{Check: "gpu-nvlink", Reason: "NVLinkErrors", Class: fettlev1alpha1.ClassNeedsService},
	{Check: "gpu-xid", Reason: "GPUInitFailed", Class: fettlev1alpha1.ClassForInformation},
	{Check: "gpu-clocks", Reason: "GPUSlowedDown", Class: fettlev1alpha1.ClassForInformation},
	{Check: "gpu-nvml", Reason: "GPUCallFailing", Class: fettlev1alpha1.ClassForInformation},
}

// PastFaults returns the past faults of a node. The first node has had one within the last hour.
func PastFaults(node int, now time.Time) []fettlev1alpha1.HostFault {
	random := rand.New(rand.NewPCG(uint64(node), 0))
	faults := make([]fettlev1alpha1.HostFault, usualFaults, manyFaults)
	if node%100 == 0 {
		faults = faults[:manyFaults]
	}
	for i := range faults {
		end := now
		if node+i > 0 {
			end = now.Add(-time.Duration(random.Int64N(int64(RecordedTime))))
		}
		f := pastFaults[i%usualFaults]
		f.Part = fmt.Sprintf("0000:%xb:00.0", 1+i/usualFaults)
		f.Serial = fmt.Sprintf("1654%07d%02d", node, i/usualFaults)
		f.Start = metav1.NewTime(end.Add(-time.Duration(1+random.IntN(30)) * time.Minute))
		f.End = new(metav1.NewTime(end))
		f.EndedBy = fettlev1alpha1.FaultRecovered
		faults[i] = f
	}
	return faults
}
