// Package paging lists objects from the API server without holding all of them at once. A whole list of a large fleet takes several
// times the memory of the trimmed cache.
package paging

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Size is the number of objects in a page. That many Nodes of GPU servers take about 10 MiB while they are decoded.
const Size = 100

// Each calls visit with each page of a list. empty gives the kind, and is not modified. If the continue token expires, the list fails.
func Each[List client.ObjectList](ctx context.Context, live client.Reader, empty List, visit func(List)) error {
	for next := ""; ; {
		page := empty.DeepCopyObject().(List)
		if err := live.List(ctx, page, client.Limit(Size), client.Continue(next)); err != nil {
			return err
		}
		visit(page)
		if next = page.GetContinue(); next == "" {
			return nil
		}
	}
}
