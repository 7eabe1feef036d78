// Package kueue tests the chart and the controller beside the real Kueue, with topology-aware scheduling on simulated nodes. The module
// in pinned has Kueue's version.
package kueue
