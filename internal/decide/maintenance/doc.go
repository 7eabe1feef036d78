// Package maintenance decides how a Maintenance proceeds: which step runs, whether it worked, and how the episode ends. The
// planner decides on its admission, its drain and its health gate, as it does for a NodeWright.
//
// The progress of a Maintenance is in its status. The cordon, the agent's plan and external requests follow from it, so the caller
// writes the status before it acts and can crash at any point. A restore loses the status, so annotations of the Maintenance and of
// its Node each have a Record of it. Further annotations of the Maintenance keep what a reboot would erase: a late fault, a shared
// cause, and a fault that was seen during other work.
//
// The package is pure: it keeps no state and does not access API servers or hosts.
package maintenance
