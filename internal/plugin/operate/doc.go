// Package operate provides the commands that act on a rollout: retry, pause and its relatives, history and rollback. It also
// has what they share with other commands: Operations, and the lookup of NodeWrights and nodes.
package operate
