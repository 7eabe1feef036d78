package v1alpha1

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Silence overrules a false alarm. Until it expires, the agents treat the fault as information, so it causes no taint, repair or
// alert. If it has a generateName, it is deleted a week after it expires.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,categories=fettle
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.spec.reason`
// +kubebuilder:printcolumn:name="Part",type=string,JSONPath=`.spec.part`
// +kubebuilder:printcolumn:name="Node",type=string,JSONPath=`.spec.nodeName`
// +kubebuilder:printcolumn:name="Expires",type=string,JSONPath=`.spec.expires`
// +kubebuilder:printcolumn:name="Author",type=string,JSONPath=`.spec.author`
// +kubebuilder:printcolumn:name="Comment",type=string,JSONPath=`.spec.comment`
type Silence struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec SilenceSpec `json:"spec"`
}

// SilenceSpec selects the nodes and the fault.
//
// +kubebuilder:validation:XValidation:rule="has(self.nodeName) != has(self.nodeSelector)",message="set either nodeName or nodeSelector; nodeSelector: {} selects all nodes"
type SilenceSpec struct {
	// nodeName is the name of one node.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	NodeName string `json:"nodeName,omitempty"`
	// nodeSelector selects nodes by their labels, including those that join later. {} selects all, and an invalid one none.
	// +optional
	NodeSelector *metav1.LabelSelector `json:"nodeSelector,omitempty"`

	SilencedFault `json:",inline"`

	// author is who to ask about the silence. The plugin sets it to your user name.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Author string `json:"author"`
	// comment explains why the fault is harmless.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Comment string `json:"comment"`
}

// SilencedFault selects faults of a host, for a limited time.
type SilencedFault struct {
	// reason is the reason of the fault, such as FanFailed, or one of its codes, such as Xid119. A reason covers all of its codes.
	// FanFailed and PowerSupplyFailed also cover a failed part that is redundant. FanRedundancyLost and PowerRedundancyLost cover one
	// only together with part.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[A-Z][A-Za-z0-9]*$`
	Reason string `json:"reason"`
	// part limits the silence to one part, such as FAN3, mlx5_2/1 or 0000:1b:00.0. Its case does not matter. A PCI address can be as
	// lspci, nvidia-smi or the kernel prints it. With the serial number of a GPU, an RDMA card or a disk, the silence follows that part.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	// +optional
	Part string `json:"part,omitempty"`
	// check limits the silence to one check, for a reason that several checks report.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Check string `json:"check,omitempty"`
	// expires is when the fault counts again. An example is "2036-12-23T00:00:00Z".
	Expires metav1.Time `json:"expires"`
}

// IsActive reports whether the silence has not expired.
func (s SilencedFault) IsActive(now time.Time) bool { return now.Before(s.Expires.Time) }

// Matches reports whether the silence selects a fault, or one of its codes. It ignores the time.
func (s SilencedFault) Matches(f HostFault) bool {
	ofCheck := s.Check == "" || s.Check == f.Check
	return ofCheck && s.selectsReason(f) && s.selectsPart(f)
}

// CodeNotRedundant marks lost redundancy that a BMC reports for all fans or supplies together. Without it, the part has failed.
const CodeNotRedundant = "NotRedundant"

// failureReasons has the reason that a failed part gets once no other does its work.
var failureReasons = map[string]string{"FanRedundancyLost": "FanFailed", "PowerRedundancyLost": "PowerSupplyFailed"}

// selectsReason lets the silence of a failure cover a failed part whether or not it is redundant. A silence of lost redundancy must
// name such a part.
func (s SilencedFault) selectsReason(f HostFault) bool {
	if failure, known := failureReasons[f.Reason]; known && f.Part != "" && !slices.Contains(f.Codes, CodeNotRedundant) {
		return s.Reason == failure || s.Reason == f.Reason && s.Part != ""
	}
	return s.Reason == f.Reason || slices.Contains(f.Codes, s.Reason)
}

func (s SilencedFault) selectsPart(f HostFault) bool {
	part := strings.TrimSpace(s.Part)
	isSerial := f.Serial != "" && strings.EqualFold(part, f.Serial)
	return s.Part == "" || isSerial || strings.EqualFold(part, f.Part) || strings.EqualFold(inSysfsForm(part), f.Part)
}

// printedAddress matches 1b:00.0, 00000000:1B:00.0 and (PCI:0000:1b:00), also after "GPU" and before a colon.
var printedAddress = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)^(?:GPU )?\(?(?:PCI:)?(?:([0-9a-f]{4,8}):)?([0-9a-f]{2}:[0-9a-f]{2})(\.[0-7])?\)?:?$`)
})

// NamesAddress reports whether the part is a PCI address.
func (s SilencedFault) NamesAddress() bool {
	return printedAddress().MatchString(strings.TrimSpace(s.Part))
}

// inSysfsForm returns a PCI address as checks name it. It returns other text unchanged.
func inSysfsForm(text string) string {
	m := printedAddress().FindStringSubmatch(text)
	if m == nil {
		return text
	}
	return fmt.Sprintf("%04s:%s%s", strings.TrimLeft(m[1], "0"), m[2], cmp.Or(m[3], ".0"))
}

// Equal reports whether two entries are the same, in any time zone.
func (s SilencedFault) Equal(other SilencedFault) bool {
	return s.Reason == other.Reason && s.Part == other.Part && s.Check == other.Check && s.Expires.Equal(&other.Expires)
}

// Describe returns the reason and the part, such as "FanFailed on FAN3".
func (s SilencedFault) Describe() string { return HostFault{Reason: s.Reason, Part: s.Part}.Describe() }

// SilenceList is a list of Silences.
//
// +kubebuilder:object:root=true
type SilenceList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Silence `json:"items"`
}
