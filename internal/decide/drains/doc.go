// Package drains decides which pods the drain of a rollout, a Maintenance or a quarantine waits for, and when it evicts them. The
// parameter fleet selects the jobs of the FleetPolicy, and may be nil. It does no I/O.
package drains
