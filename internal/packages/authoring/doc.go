// Package authoring creates, checks and builds the directory in which an author keeps a package. The directory holds what
// an image has in /skyhook-package, and optionally a NodeWright manifest.
//
// Nothing here needs root, a container engine or an agent, and nothing runs a step.
package authoring
