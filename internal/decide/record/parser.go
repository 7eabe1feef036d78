package record

import (
	"hash/maphash"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// maxResults is more than the nodes of the largest tested cluster. It limits what deleted objects leave behind.
const maxResults = 1 << 14

var seed = maphash.MakeSeed()

// Parser parses one annotation, and remembers each object's last result. It is safe for concurrent use.
type Parser[T any] struct {
	// Annotation is the key.
	Annotation string
	// Parse must be pure. It is not called for an empty value.
	Parse func(value string) T

	mu sync.Mutex
	// results is guarded by mu.
	results map[types.UID]result[T]
}

type result[T any] struct {
	// hash is that of the annotation's value, which has kilobytes.
	hash   uint64
	parsed T
}

// Get returns the parsed annotation of an object, or the zero value if it has none. The result must not be modified.
func (p *Parser[T]) Get(o metav1.Object) (none T) {
	value := o.GetAnnotations()[p.Annotation]
	p.mu.Lock()
	defer p.mu.Unlock()
	if value == "" {
		delete(p.results, o.GetUID())
		return none
	}
	hash := maphash.String(seed, value)
	r, known := p.results[o.GetUID()]
	if !known {
		p.makeRoom()
	}
	if !known || r.hash != hash {
		r = result[T]{hash: hash, parsed: p.Parse(value)}
		p.results[o.GetUID()] = r
	}
	return r.parsed
}

// makeRoom drops a random result if there are too many. Dropping the oldest would miss every object of a longer pass.
func (p *Parser[T]) makeRoom() {
	if p.results == nil {
		p.results = map[types.UID]result[T]{}
	}
	for uid := range p.results {
		if len(p.results) < maxResults {
			return
		}
		delete(p.results, uid)
	}
}
