package step

// Tree is the source of CopyTree.
type Tree = tree

// CopyTree exposes copyTree, so that tests can use a root other than the real one.
var CopyTree = copyTree

// CopyTreeWithSync is CopyTree with a custom sync function.
var CopyTreeWithSync = copyTreeWithSync

// StagingDir exposes stagingDir.
var StagingDir = tree.stagingDir
