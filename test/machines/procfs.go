package machines

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// childrenOf returns the PIDs of a process's children.
func childrenOf(pid int) ([]int, error) {
	paths, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil {
		return nil, fmt.Errorf("list children: %w", err)
	}
	var children []int
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			continue // the thread has exited
		}
		for field := range strings.FieldsSeq(string(text)) {
			child, err := strconv.Atoi(field)
			if err != nil {
				return nil, fmt.Errorf("list children: %s: %w", path, err)
			}
			children = append(children, child)
		}
	}
	return children, nil
}

// descendants returns the PIDs of a process's children, followed by those of its grandchildren.
func descendants(pid int) []int {
	children, _ := childrenOf(pid)
	all := children
	for _, child := range children {
		grandchildren, _ := childrenOf(child)
		all = append(all, grandchildren...)
	}
	return all
}

// namespacePIDs returns the process's PID in each of its PID namespaces, outermost first, or nil if it has exited.
func namespacePIDs(pid int) []string {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return nil
	}
	for line := range strings.Lines(string(text)) {
		if pids, ok := strings.CutPrefix(line, "NSpid:"); ok {
			return strings.Fields(pids)
		}
	}
	return nil
}
