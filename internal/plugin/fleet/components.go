package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/Masterminds/semver/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// Component is a workload of Fettle.
type Component struct {
	// Kind is Deployment or DaemonSet.
	Kind    string `json:"kind"`
	Name    string `json:"name"`
	Ready   int    `json:"ready"`
	Desired int    `json:"desired"`
	// Version is the tag of the image.
	Version string `json:"version"`

	Created  time.Time             `json:"-"`
	Selector *metav1.LabelSelector `json:"-"`
}

// Components returns the workloads, sorted by name.
func (o *Objects) Components() []Component {
	components := []Component{}
	for i := range o.Deployments {
		d := &o.Deployments[i]
		components = append(components, Component{
			Kind: "Deployment", Name: d.Name, Ready: int(d.Status.ReadyReplicas), Desired: int(ptr.Deref(d.Spec.Replicas, 1)),
			Version: imageTag(&d.Spec.Template.Spec), Created: d.CreationTimestamp.Time, Selector: d.Spec.Selector,
		})
	}
	for i := range o.DaemonSets {
		d := &o.DaemonSets[i]
		components = append(components, Component{
			Kind: "DaemonSet", Name: d.Name, Ready: int(d.Status.NumberReady), Desired: int(d.Status.DesiredNumberScheduled),
			Version: imageTag(&d.Spec.Template.Spec), Created: d.CreationTimestamp.Time, Selector: d.Spec.Selector,
		})
	}
	slices.SortFunc(components, func(a, b Component) int { return cmp.Compare(a.Name, b.Name) })
	return components
}

// imageTag returns the tag of the first container's image, or "" if it has none.
func imageTag(pod *corev1.PodSpec) string {
	if len(pod.Containers) == 0 {
		return ""
	}
	image, _, _ := strings.Cut(pod.Containers[0].Image, "@")
	_, tag, _ := strings.Cut(image[strings.LastIndex(image, "/")+1:], ":")
	return tag
}

// ControllerVersion returns the image tag of the controller, or "" if it does not run as a Deployment.
func (o *Objects) ControllerVersion() string {
	for _, c := range o.Components() {
		if c.Kind == "Deployment" {
			return c.Version
		}
	}
	return ""
}

// AgentVersions counts the agents by the version that they have last reported.
func (o *Objects) AgentVersions() map[string]int {
	versions := map[string]int{}
	for i := range o.Hosts {
		if agent := o.Hosts[i].Status.Agent; agent != nil {
			versions[agent.Version]++
		}
	}
	return versions
}

// Skew describes a difference between the minor releases of the plugin and the controller. It returns "" if there is none, or
// if a version is not that of a release.
func (o *Objects) Skew(plugin string) string {
	controller := o.ControllerVersion()
	ours, theirs := release(plugin), release(controller)
	if ours == nil || theirs == nil || ours.Major() == theirs.Major() && ours.Minor() == theirs.Minor() {
		return ""
	}
	return fmt.Sprintf("version skew: this plugin is %s, but the controller is %s; install the plugin of release %s", plugin, controller, controller)
}

// release parses a version strictly, because a commit hash can consist of digits. It returns nil for other text.
func release(version string) *semver.Version {
	parsed, _ := semver.StrictNewVersion(strings.TrimPrefix(version, "v"))
	return parsed
}

// clockSlack is how far the user's clock may differ from that of a host.
const clockSlack = time.Minute

// startTime is how long a pod, an agent or a leader may take to start before that is a problem.
const startTime = 2 * time.Minute

// ReasonStarting marks a part of Fettle that is within its startTime.
const ReasonStarting = "Starting"

// IsRecent reports whether what began at a time may still be starting.
func (o *Objects) IsRecent(t time.Time) bool { return o.Now.Sub(t) < startTime }

// IsInstalling reports whether a workload of Fettle has just been created.
func (o *Objects) IsInstalling() bool {
	return slices.ContainsFunc(o.Components(), func(c Component) bool { return o.IsRecent(c.Created) })
}
