package nodewriter

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/jsonpatch"
)

// Change describes a write to a Node.
type Change struct {
	// Taints is the complete desired list. It is used only if TaintsChanged is set.
	Taints        []corev1.Taint
	TaintsChanged bool
	// Annotations and Labels hold the keys to set, or to remove if the value is nil. Use only keys that no other client
	// writes.
	Annotations, Labels map[string]*string
	// Unschedulable cordons or uncordons the node. nil leaves it unchanged.
	Unschedulable *bool
}

// Empty reports whether there is nothing to write.
func (c Change) Empty() bool {
	return !c.TaintsChanged && len(c.Annotations) == 0 && len(c.Labels) == 0 && c.Unschedulable == nil
}

// WithAnnotation returns a change that also sets an annotation, or removes it if the value is nil.
func (c Change) WithAnnotation(key string, value *string) Change {
	annotations := map[string]*string{key: value}
	maps.Copy(annotations, c.Annotations)
	c.Annotations = annotations
	return c
}

// Preview returns a node with the taints, the cordon and the annotations that it has after the change. It must not be modified.
func (c Change) Preview(node *corev1.Node) *corev1.Node {
	if c.Empty() {
		return node
	}
	after := *node
	if c.TaintsChanged {
		after.Spec.Taints = c.Taints
	}
	if c.Unschedulable != nil {
		after.Spec.Unschedulable = *c.Unschedulable
	}
	after.Annotations = map[string]string{}
	maps.Copy(after.Annotations, node.Annotations)
	for key, value := range c.Annotations {
		delete(after.Annotations, key)
		if value != nil {
			after.Annotations[key] = *value
		}
	}
	return &after
}

const (
	annotationsPath   = "/metadata/annotations"
	labelsPath        = "/metadata/labels"
	taintsPath        = "/spec/taints"
	unschedulablePath = "/spec/unschedulable"
)

// buildPatch turns a change into a JSON patch that applies only if the node still matches the input of the decision. A
// test for null passes if the member is absent, which is how the API server encodes an empty list or map.
func buildPatch(node *corev1.Node, change Change) ([]byte, error) {
	var ops patch
	ops.test("/metadata/uid", string(node.UID))
	if len(node.Spec.Taints) == 0 {
		ops.test(taintsPath, nil)
	} else {
		ops.test(taintsPath, node.Spec.Taints)
	}

	ops.merge(annotationsPath, node.Annotations, change.Annotations)
	if len(change.Labels) > 0 {
		ops.merge(labelsPath, nodelabels.Set(node.Labels).Unpack(), change.Labels)
	}
	if change.Unschedulable != nil {
		ops.cordon(node.Spec.Unschedulable, *change.Unschedulable)
	}
	switch {
	case !change.TaintsChanged:
	case len(change.Taints) > 0:
		ops.add(taintsPath, change.Taints)
	case len(node.Spec.Taints) > 0:
		ops.remove(taintsPath)
	}
	if ops.err != nil {
		return nil, fmt.Errorf("build patch of node %s: %w", node.Name, ops.err)
	}
	return json.Marshal(ops.list)
}

// patch collects operations and the first error.
type patch struct {
	list []jsonpatch.Operation
	err  error
}

func (p *patch) test(path string, value any) { p.append("test", path, value) }
func (p *patch) add(path string, value any)  { p.append("add", path, value) }
func (p *patch) remove(path string)          { p.list = append(p.list, jsonpatch.Remove(path)) }

// merge sets and removes keys of a string map.
func (p *patch) merge(path string, has map[string]string, changes map[string]*string) {
	if len(has) == 0 {
		fresh := map[string]string{}
		for key, value := range changes {
			if value != nil {
				fresh[key] = *value
			}
		}
		if len(fresh) > 0 {
			p.test(path, nil)
			p.add(path, fresh)
		}
		return
	}
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		member := path + "/" + escape(key)
		had, exists := has[key]
		if exists {
			p.test(member, had)
		} else {
			p.test(member, nil)
		}
		switch value := changes[key]; {
		case value != nil:
			p.add(member, *value)
		case exists:
			p.remove(member)
		}
	}
}

// cordon sets spec.unschedulable, which the API server omits when it is false.
func (p *patch) cordon(is, want bool) {
	if is {
		p.test(unschedulablePath, true)
	} else {
		p.test(unschedulablePath, nil)
	}
	switch {
	case is == want:
	case want:
		p.add(unschedulablePath, true)
	default:
		p.remove(unschedulablePath)
	}
}

func (p *patch) append(op, path string, value any) {
	encoded, err := json.Marshal(value)
	if err != nil && p.err == nil {
		p.err = err
	}
	p.list = append(p.list, jsonpatch.Operation{Op: op, Path: path, Value: json.RawMessage(encoded)})
}

// escape encodes a key as a JSON pointer token (RFC 6901).
var escape = strings.NewReplacer("~", "~0", "/", "~1").Replace
