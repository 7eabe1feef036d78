package nodemeta

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
)

// ProviderRecord is the annotation with the node's last ProviderRequest. It is written with the label and outlasts it, so that
// neither a new leader nor a restored Maintenance repeats the request.
const ProviderRecord = "fettle.dev/provider-request"

// ProviderRequest is the label that a provider step has set. Later releases must be able to read it.
type ProviderRequest struct {
	fettlev1alpha1.ProviderStep
	// Maintenance is the UID from before any restore, and Step the index of the step.
	Maintenance types.UID   `json:"maintenance"`
	Step        int32       `json:"step"`
	Time        metav1.Time `json:"time"`
	BootID      string      `json:"bootID,omitempty"`
	// Was is the earlier value of the label, or nil if the node did not have it.
	Was *string `json:"was,omitempty"`
	// Open is true until the request is withdrawn. The same label is someone else's afterwards.
	Open bool `json:"open,omitempty"`
}

// ProviderRequestOf returns the record of a node, or the zero value if that is missing or malformed.
func ProviderRequestOf(node *corev1.Node) ProviderRequest {
	stored := node.Annotations[ProviderRecord]
	if stored == "" {
		return ProviderRequest{}
	}
	var r ProviderRequest
	if json.Unmarshal([]byte(stored), &r) != nil {
		return ProviderRequest{}
	}
	return r
}

// HasOwnRequest reports whether a label of a node has the value that a provider step has given it.
func HasOwnRequest(node *corev1.Node, label string) bool {
	r := ProviderRequestOf(node)
	return r.Open && r.Label == label && nodelabels.Set(node.Labels).Get(label) == r.Value
}

// Make returns the changes that make the request. fault is the value of its annotation.
func (r ProviderRequest) Make(node *corev1.Node, fault string) Decision {
	r.Open = true
	if was, had := nodelabels.Set(node.Labels).Lookup(r.Label); had {
		r.Was = &was
	}
	return Decision{Labels: map[string]*string{r.Label: &r.Value}, Annotations: r.annotations(&fault)}
}

// Withdraw returns the changes that end the request. A label that the provider has changed stays as it is.
func (r ProviderRequest) Withdraw(node *corev1.Node) Decision {
	r.Open = false
	d := Decision{Annotations: r.annotations(nil)}
	if HasOwnRequest(node, r.Label) {
		d.Labels = map[string]*string{r.Label: r.Was}
	}
	return d
}

func (r ProviderRequest) annotations(fault *string) map[string]*string {
	all := map[string]*string{}
	if r.FaultAnnotation != "" {
		all[r.FaultAnnotation] = fault
	}
	encoded, _ := json.Marshal(r) // these types always encode
	all[ProviderRecord] = new(string(encoded))
	return all
}
