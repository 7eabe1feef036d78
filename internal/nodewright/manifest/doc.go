// Package manifest decodes NodeWright manifests in YAML or JSON, with one or more objects per file. It reads a
// file as kubectl does.
//
// Decoding is strict, because no API server rejects unknown fields. All errors of a file are returned together, each
// with its file, line and key. The objects that Decode returns are valid for a host without a cluster. The package is
// pure.
package manifest
