// Package publish publishes the verdicts of package monitor. Marker sets the conditions of a silent or rebooted agent to
// Unknown, on its Node and its Host. PolicySyncer passes the FleetPolicy to the monitor, and reports the fleet verdict.
package publish
