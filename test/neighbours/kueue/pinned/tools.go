//go:build tools

// Package pinned pins the version of Kueue that the tests run. It is a separate module, so that the product gains no dependency.
// It replaces shared libraries with our versions, so that they are compiled once.
package pinned

import _ "sigs.k8s.io/kueue/cmd/kueue"
