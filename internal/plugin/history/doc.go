// Package history reconstructs the past faults and outages of nodes, and what they have cost.
//
// Its results are pure functions of fleet.Objects. Their JSON keys are the output of -o json, and part of the API.
package history
