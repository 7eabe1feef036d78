package kubeclient

import (
	"context"
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/jsonpatch"
)

// WriteHostWorkStatus replaces the status of a HostWork, if the object still has the given UID.
func (c *Client) WriteHostWorkStatus(ctx context.Context, name string, uid types.UID, status fettlev1alpha1.HostWorkStatus) (resourceVersion string, err error) {
	patch, err := json.Marshal([]jsonpatch.Operation{jsonpatch.Test("/metadata/uid", uid), jsonpatch.Add("/status", status)})
	if err != nil {
		return "", fmt.Errorf("encode status of hostwork %s: %w", name, err)
	}
	ctx, cancel := c.withTimeout(ctx)
	defer cancel()
	raw, err := Body(noRetry(c.fettle.Patch(types.JSONPatchType)).Resource("hostworks").Name(name).SubResource("status").
		Param("fieldManager", FieldManager).Body(patch).Do(ctx))
	var stored metav1.PartialObjectMetadata
	if err == nil {
		err = json.Unmarshal(raw, &stored)
	}
	if err != nil {
		return "", fmt.Errorf("write status of hostwork %s: %w", name, err)
	}
	return stored.ResourceVersion, nil
}

// ConfigMap returns the data of a ConfigMap.
func (c *Client) ConfigMap(ctx context.Context, namespace, name string) (map[string]string, error) {
	var found struct {
		Data map[string]string `json:"data"`
	}
	ctx, cancel := c.withTimeout(ctx)
	defer cancel()
	raw, err := Body(noRetry(c.core.Get()).Namespace(namespace).Resource("configmaps").Name(name).Do(ctx))
	if err == nil {
		err = json.Unmarshal(raw, &found)
	}
	if err != nil {
		return nil, fmt.Errorf("get configmap %s/%s: %w", namespace, name, err)
	}
	return found.Data, nil
}

// NodeMetadata returns the labels, annotations and taints of a Node. A taint has the form key=value:effect.
func (c *Client) NodeMetadata(ctx context.Context, name string) (labels, annotations map[string]string, taints []string, err error) {
	var node struct {
		Metadata metav1.ObjectMeta
		Spec     struct {
			Taints []struct{ Key, Value, Effect string }
		}
	}
	ctx, cancel := c.withTimeout(ctx)
	defer cancel()
	raw, err := Body(noRetry(c.core.Get()).Resource("nodes").Name(name).Do(ctx))
	if err == nil {
		err = json.Unmarshal(raw, &node)
	}
	if err != nil {
		return nil, nil, nil, fmt.Errorf("get node %s: %w", name, err)
	}
	for _, t := range node.Spec.Taints {
		taints = append(taints, t.Key+"="+t.Value+":"+t.Effect)
	}
	return node.Metadata.Labels, node.Metadata.Annotations, taints, nil
}
