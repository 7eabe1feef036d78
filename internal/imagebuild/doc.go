// Package imagebuild builds container images and OCI artifacts from files, without a container engine. It writes them to
// archives and pushes them to registries. It builds both host packages and Fettle's own images.
//
// The result is reproducible: it depends on names, contents and modes, but not on times, owners or the order of the
// input. Contents are streamed, so their size is limited only by the disk. The package imports nothing else from this
// module.
package imagebuild
