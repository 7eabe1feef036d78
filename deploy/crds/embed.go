// Package crds embeds the CRDs of this directory, so that manifests can be validated without an API server.
package crds

import "embed"

// Files has one CustomResourceDefinition per file, named GROUP_PLURAL.yaml.
//
//go:embed *.yaml
var Files embed.FS
