// Package forecast predicts what a change does to a cluster: which nodes a NodeWright reaches in which batches, which nodes a
// readiness rule taints, and which ones a RepairPolicy repairs. It runs the controller's decisions and the agent's stage machine
// on a snapshot, and assumes that every node succeeds.
//
// The package is pure.
package forecast
