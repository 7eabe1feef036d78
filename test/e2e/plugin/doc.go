// Package plugin tests the kubectl plugin against a real API server and the controller binary. The agents are simulated.
package plugin
