package eviction

import (
	"k8s.io/utils/ptr"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// ConfigOf returns the defaults with the settings of a drainConfig, which may be nil.
func ConfigOf(d *nodewrightv1alpha1.DrainConfig) Config {
	c := DefaultConfig()
	if d == nil {
		return c
	}
	c.DisableEviction = d.DisableEviction
	c.DeleteEmptyDirData = ptr.Deref(d.DeleteEmptyDirData, c.DeleteEmptyDirData)
	c.Force = ptr.Deref(d.Force, c.Force)
	c.IgnoreDaemonSets = ptr.Deref(d.IgnoreDaemonSets, c.IgnoreDaemonSets)
	if d.GracePeriod != nil {
		c.GracePeriod = &d.GracePeriod.Duration
	}
	return c
}
