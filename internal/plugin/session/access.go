package session

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/plugin/roles"
)

// An API server that does not answer delays the output by reviewTimeout, at most once in reviewPause.
const (
	reviewTimeout = 2 * time.Second
	reviewPause   = time.Minute
)

// access remembers which permissions the user has.
type access struct {
	// usesCluster is true once the command has a client.
	usesCluster atomic.Bool

	mu      sync.Mutex
	allowed map[roles.Need]bool
	failed  time.Time
}

// lacks reports whether the API server denies the user a permission. It is false if that is unknown, and in a command that has not
// used the cluster.
func (s *Session) lacks(need roles.Need) bool {
	a := s.access
	a.mu.Lock()
	defer a.mu.Unlock()
	if allowed, known := a.allowed[need]; known {
		return !allowed
	}
	if !a.usesCluster.Load() || time.Since(a.failed) < reviewPause {
		return false
	}
	allowed, err := s.review(need)
	if err != nil {
		a.failed = time.Now()
		return false
	}
	if a.allowed == nil {
		a.allowed = map[roles.Need]bool{}
	}
	a.allowed[need] = allowed
	return !allowed
}

// review asks for one permission. A review of all the user's rules would miss those of a cloud's authorizer.
func (s *Session) review(need roles.Need) (allowed bool, _ error) {
	kube, err := s.Kube()
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), reviewTimeout) // advice also follows a command's timeout
	defer cancel()
	asked := &authorizationv1.ResourceAttributes{Verb: need.Verb, Namespace: need.Namespace, Name: need.Name}
	asked.Group, asked.Resource, asked.Subresource = need.Split()
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: asked}}
	review, err = kube.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
	return err == nil && review.Status.Allowed, err
}
