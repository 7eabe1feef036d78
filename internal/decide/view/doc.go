// Package view converts API objects to the inputs of the packages planner, maintenance, repair, harm and storms. The
// controller and the plugin both use it, so that a forecast follows the controller's rules.
//
// It does no I/O. Facts that only the controller has, such as admissions that are not written yet, are explicit inputs.
package view
