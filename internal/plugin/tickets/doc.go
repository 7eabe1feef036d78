// Package tickets describes the tickets that package ticket decides on: their faults, parts, tasks and next steps.
//
// Its results are pure functions of fleet.Objects. Their JSON keys are the output of -o json, and part of the API.
package tickets
