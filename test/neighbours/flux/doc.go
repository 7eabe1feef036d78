// Package flux tests the chart with Flux's real helm-controller. The test stands in for source-controller and the kubelet.
package flux
