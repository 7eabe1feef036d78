// Package advice derives the next steps that several commands offer: what to do about a reason, how to silence a false alarm, which
// tolerations a driver needs, and how to evict a job that hangs. Hints writes the commands for those steps.
//
// Its results are pure functions of fleet.Objects. It must not import the packages that use it, such as status, why and tickets.
package advice
