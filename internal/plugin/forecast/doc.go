// Package forecast predicts what a change does to a cluster: which nodes a NodeWright reaches in which batches, and which
// nodes a readiness rule taints. It runs the controller's planner and taint decision and the agent's stage machine on a
// snapshot, and assumes that every node succeeds.
//
// The package is pure.
package forecast
