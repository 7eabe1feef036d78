package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Window is a recurring period in which planned work may start.
type Window struct {
	// name identifies the window in messages.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
	// nodeSelector selects the nodes that the window applies to. The default is all nodes.
	// +optional
	NodeSelector *metav1.LabelSelector `json:"nodeSelector,omitempty"`
	// days are the days on which the window opens. The default is every day.
	// +listType=set
	// +kubebuilder:validation:MaxItems=7
	// +kubebuilder:validation:items:Enum=Mon;Tue;Wed;Thu;Fri;Sat;Sun
	// +optional
	Days []string `json:"days,omitempty"`
	// weeksOfMonth limits days to their first to fifth occurrence in a month. The default is every week.
	// +listType=set
	// +kubebuilder:validation:MaxItems=5
	// +kubebuilder:validation:items:Minimum=1
	// +kubebuilder:validation:items:Maximum=5
	// +optional
	WeeksOfMonth []int32 `json:"weeksOfMonth,omitempty"`
	// start is the local opening time, such as "22:00". If daylight saving time skips or repeats it, the window opens when the clock first passes it.
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^([01]?[0-9]|2[0-3]):[0-5][0-9]$')",message="start must be a time of day on the 24-hour clock, such as \"02:00\" or \"22:30\""
	Start string `json:"start"`
	// duration is how long the window stays open, in elapsed time. It may extend into later days.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('168h')",message="duration must be from 1s to 168h; write a duration such as 90m or 6h"
	Duration metav1.Duration `json:"duration"`
	// timeZone is a name from the IANA database, such as Europe/Berlin. The default is UTC.
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^(UTC|GMT|[A-Z][A-Za-z]+(/[-+_A-Za-z0-9]+)+)$')",message="timeZone must be a name such as Europe/Berlin or UTC"
	// +optional
	TimeZone string `json:"timeZone,omitempty"`
}

// Freeze is a period in which no planned work starts, even in a window.
//
// +kubebuilder:validation:XValidation:rule="self.from < self.until",message="until must be after from"
type Freeze struct {
	// name identifies the freeze in messages.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
	// nodeSelector selects the nodes that the freeze applies to. The default is all nodes.
	// +optional
	NodeSelector *metav1.LabelSelector `json:"nodeSelector,omitempty"`
	// from is when the freeze starts, such as "2036-12-23T00:00:00Z".
	From metav1.Time `json:"from"`
	// until is when the freeze ends, such as "2037-01-04T08:00:00+01:00".
	Until metav1.Time `json:"until"`
}
