// Package monitor watches the Leases of all agents and publishes whether each agent is alive.
//
// One goroutine owns all agent state. It receives Lease and Host events from informers, and keeps running counts. Once
// per second it computes the fleet verdict from them, and visits only the agents that had an event or are late.
// It notifies the controller only when a verdict changes, so thousands of Lease renewals every ten seconds
// add nothing to the work queue.
//
// An agent past its grace period is Overdue. It becomes Silent only if a live read of its Lease also shows no progress
// and the fleet verdict allows it (see package breaker). The controller renews its own watchdog Lease in the same
// namespace as the agents' Leases. If those renewals do not arrive through the watch, the controller is Blind and marks
// no agent. The watchdog Lease also stores a checkpoint for the next leader.
package monitor
