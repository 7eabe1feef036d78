//go:build tools

// Package pinned pins the version of Kueue that the tests run. It is a separate module, so that the product gains no dependency.
package pinned

import _ "sigs.k8s.io/kueue/cmd/kueue"
