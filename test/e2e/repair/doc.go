// Package repair tests Maintenances and RepairPolicies with the shipped controller, its permissions and admission policies, and a
// real API server. Most tests use simulated nodes. TestOneMachine uses a systemd machine with the real agent and containerd.
package repair
