// Package rollout executes the planner's decisions. It admits nodes through their HostWorks, drains them, and reports
// progress in the status of each NodeWright.
//
// It runs Maintenances with the same admission, drain, cordon and health gate, and creates them for RepairPolicies. NodeWrights and
// Maintenances are its two sources of work, and each works without the other.
//
// Three parts run concurrently. A planning pass over all nodes calls planner.Admit to decide which nodes to admit. It
// runs when something has changed, at most a few times per second. A work queue reconciles one node at a time with
// planner.Next, at a cost that does not depend on the size of the fleet. Drains run in background goroutines. The parts
// share an in-memory state store, which is rebuilt from API objects after a restart.
//
// Only internal/controller/nodewriter writes Nodes. The Controller provides the desired node metadata and continues
// once it has been written.
package rollout
