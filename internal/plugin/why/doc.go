// Package why explains a node or a rollout, from its cause to the commands that help.
//
// Its results are pure functions of fleet.Objects. Their JSON keys are the output of -o json, and part of the API.
package why
