package storms

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/racks"
)

func TestStormBeginsWithTheThirdNodeOutsideARack(t *testing.T) {
	const pool, rackSize, third = 36, 18, 20
	c := Fleet{Host: func(string) *fettlev1alpha1.Host { return nil }}
	began := map[int]time.Time{}
	for i := range pool {
		c.Nodes = append(c.Nodes, &corev1.Node{Annotations: map[string]string{racks.Annotation: fmt.Sprint("rack=", i/rackSize)}})
		began[i] = time.Unix(int64(i), 0)
		if since, isStorm := c.stormSince(faults.Fault{}, began, pool); isStorm != (i >= third) || !since.Equal(began[third]) {
			t.Fatalf("on %d nodes: got storm=%t since %s", i+1, isStorm, since)
		}
	}
}
