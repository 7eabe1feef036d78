// Package newnodes decides whether a node has ever served, when a new node of Karpenter has failed, and whether a NodePool lacks a
// startup taint. The controller and the plugin both use it. It is pure.
package newnodes
