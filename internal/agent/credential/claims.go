package credential

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Claims holds the claims of a ServiceAccount token.
type Claims struct {
	Holder
	// Pod is set if the token is bound to a pod. The kubelet renews such a token.
	Pod string
	// IssuedAt and Expires use the API server's clock. Expires is zero if the token never expires.
	IssuedAt, Expires time.Time
}

// ErrPodToken means that a token is bound to a pod.
var ErrPodToken = errors.New("it is bound to a pod, so the kubelet renews it")

// Holder identifies the subject of a token. UIDs are unique, so equal holders have the same cluster and the same Node
// object, not only the same names. The issuer and audiences are not included, because a cluster may change them for the
// same holder.
type Holder struct {
	Namespace, ServiceAccount, ServiceAccountUID string
	Node, NodeUID                                string
}

// lifetime returns the total validity period of the token.
func (c Claims) lifetime() time.Duration { return c.Expires.Sub(c.IssuedAt) }

// checkRenewable returns nil if the agent should renew this token, and otherwise the reason why not.
func (c Claims) checkRenewable() error {
	switch {
	case c.Pod != "":
		return ErrPodToken
	case c.Node == "" || c.NodeUID == "":
		return errors.New("it is not bound to a Node")
	case c.Expires.IsZero():
		return errors.New("it never expires")
	case c.lifetime() <= 0:
		return errors.New("it expires before it was issued")
	}
	return nil
}

// payload is the middle part of a ServiceAccount's JSON Web Token. Source: k8s.io/kubernetes, pkg/serviceaccount.
type payload struct {
	IssuedAt   float64 `json:"iat"`
	Expires    float64 `json:"exp"`
	Kubernetes *struct {
		Namespace      string    `json:"namespace"`
		ServiceAccount reference `json:"serviceaccount"`
		Node           reference `json:"node"`
		Pod            reference `json:"pod"`
	} `json:"kubernetes.io"`
}

type reference struct {
	Name string `json:"name"`
	UID  string `json:"uid"`
}

// ReadClaims parses the claims of a token without verifying them. It returns an error if the token is not a
// ServiceAccount token. The error never contains any part of the token.
func ReadClaims(token string) (Claims, error) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return Claims{}, errors.New("it is not a JSON Web Token")
	}
	text, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return Claims{}, errors.New("it is not a JSON Web Token: its payload is not base64")
	}
	var p payload
	if err := json.Unmarshal(text, &p); err != nil {
		return Claims{}, errors.New("it is not a JSON Web Token: its payload is not JSON in the expected format")
	}
	if p.Kubernetes == nil || p.Kubernetes.ServiceAccount.Name == "" {
		return Claims{}, errors.New("it is not a ServiceAccount token")
	}
	k := p.Kubernetes
	return Claims{
		Namespace: k.Namespace, ServiceAccount: k.ServiceAccount.Name, ServiceAccountUID: k.ServiceAccount.UID,
		Node: k.Node.Name, NodeUID: k.Node.UID,
		Pod: k.Pod.Name, IssuedAt: numericDate(p.IssuedAt), Expires: numericDate(p.Expires),
	}, nil
}

// numericDate converts an RFC 7519 NumericDate. It returns the zero time if the value is unset or out of range.
func numericDate(seconds float64) time.Time {
	if seconds <= 0 || seconds > 1<<40 {
		return time.Time{}
	}
	return time.Unix(int64(seconds), 0)
}

// replacementHint returns instructions for creating a new token for this holder.
func (h Holder) replacementHint() string {
	return fmt.Sprintf("provide a new token: kubectl fettle join %[3]s, or kubectl create token %[1]s --namespace=%[2]s --bound-object-kind=Node --bound-object-name=%[3]s --duration=24h",
		h.ServiceAccount, h.Namespace, h.Node)
}
