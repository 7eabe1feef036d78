// Package image pulls package images and artifacts from a registry, a mirror, an OCI layout or an archive. It verifies
// each and unpacks it once per digest into a store, which garbage-collects unused images.
//
// Images are untrusted. No entry name or link can cause a write outside the image's directory. Device files are
// skipped, and the size and number of entries are limited. An image appears in the store only after it was read
// completely, matched its digests and was synced to disk.
package image
