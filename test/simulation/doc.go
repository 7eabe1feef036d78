// Package simulation searches for violations of the safety promises. It runs the real controller in simulated time, while a seed
// chooses the cluster, the work and what else happens. Package promises judges the result.
//
// To add an event, write a method of world and list it in its file's table. To add a step, extend steps in work_test.go.
// To add a guard or a limit, add a row in promises/protections.go or duties.go, a theme in themes_test.go and a trial in trials/table.go.
package simulation
