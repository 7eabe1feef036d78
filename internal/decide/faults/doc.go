// Package faults has the facts about a node and its faults: what its Node and its Host report, whether it is dead, whether it
// offers GPUs, and which faults a rule matches. It is pure, and imports no package that decides what to do about them.
package faults
