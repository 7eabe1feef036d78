// Package status summarizes the whole fleet: what needs a person, and what ends without one.
//
// Its results are pure functions of fleet.Objects. Their JSON keys are the output of -o json, and part of the API.
package status
