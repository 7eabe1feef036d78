// Package skyhook imports the Skyhooks and DeploymentPolicies of the legacy API group skyhook.nvidia.com.
//
// Each legacy object is the source of a target with the same name in the group nodewright.nvidia.com. The import creates the
// target and passes on edits of the source, until a user edits the target. It never deletes a target, and never changes one that
// it did not create. On a source it only removes the Skyhook operator's finalizer and writes the status.
//
// The objects are unstructured, because the legacy CRDs may come from any version of the operator, and the API server must reject
// a field that Fettle does not know. decide and desiredStatus are pure. Importer does the I/O.
package skyhook
