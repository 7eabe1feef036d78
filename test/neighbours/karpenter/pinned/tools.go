//go:build tools

// Package pinned pins the version of Karpenter that the tests compile.
package pinned

import _ "sigs.k8s.io/karpenter/kwok"
