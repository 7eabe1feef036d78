// Package reporter publishes the health engine's results to the API server: as Node conditions, as the Host status, and
// as events about changes.
//
// It writes only when something changes, with one server-side apply per object. A condition type without a verdict
// keeps its current value on the Node, so that results from before a restart remain until there are new ones. Such
// conditions are copied with a resourceVersion precondition, so that a concurrent update is not overwritten. The Host
// is written last: once it has Ready=True, the Node is up to date. A change to a message alone is written at most once
// a minute.
//
// It writes only while the heartbeat holds the node's Lease, so two agents never contradict each other. There is one
// exception: if the API server rejects Lease renewals, the reporter publishes that once and leaves all other conditions
// unchanged.
//
// If the API server rejects all Node status writes for several minutes, the reporter notifies the heartbeat
// (rejection_tracker.go). The heartbeat lets the Lease expire, because the Node's conditions may be outdated. The
// reporter then sends only dry runs until one is accepted.
//
// Condition types that are no longer configured are removed. Omitting one from an apply would leave the fields that
// another manager owns, for example after the controller set it to Unknown. Such conditions are therefore removed with
// a JSON patch first, while metadata.managedFields still lists the agent as an owner.
//
// Pure functions choose the next step from the desired and the known state (plan.go) and build the request bodies
// (node.go, host.go). Reporter runs the steps. Events have the lowest priority (events.go). The package does not know
// how checks reach their verdicts.
//
// The transitions of checks are events on the Node only. Tools read the Node, and a copy on the Host would double the writes.
package reporter
