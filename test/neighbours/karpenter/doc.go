// Package karpenter tests new nodes with the real Karpenter, the real scheduler, and Fettle's chart and controller. Karpenter's
// provider kwok creates the Nodes. Their kubelets and agents are simulated.
package karpenter
