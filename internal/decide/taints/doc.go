// Package taints decides which taints the readiness rules set on a node.
//
// The package is pure. Its inputs are a node, the rules and observations of the node, and its output is the change to
// write. One call covers all rules. Durable state is stored on the node: the ownership record (which rules own which
// taints), the faults that they are for, the bootstrap markers, and the list of rules that have evaluated the node.
// It changes in the same write as
// the taints, so a crash cannot leave the two inconsistent. A node's History (when its reporters were last active, and
// how long its conditions have had their status) is kept in memory only, because the node has enough information to
// restart it.
//
// The package does not use API servers, caches or queues. internal/controller/nodewriter applies its decisions, and
// internal/controller/readiness stores the histories and the Limiter.
package taints
