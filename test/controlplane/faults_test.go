package controlplane_test

import (
	"net"
	"net/url"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestAPIServerRestartKeepsDataAndPort(t *testing.T) {
	tier.Full(t)
	c := controlplane.ForTest(t, controlplane.Options{})
	clients := clientset(t, c)
	if _, err := clients.CoreV1().Nodes().Create(t.Context(), node("kept"), metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}

	c.StopAPIServer()
	if _, err := clients.CoreV1().Nodes().Get(t.Context(), "kept", metav1.GetOptions{}); err == nil {
		t.Fatal("the stopped API server responded")
	}
	server, err := url.Parse(c.Config().Host)
	if err != nil {
		t.Fatal(err)
	}
	if listener, err := net.Listen("tcp", server.Host); err == nil {
		listener.Close()
		t.Fatal("the port of the stopped API server is not reserved")
	}

	if err := c.StartAPIServer(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := clients.CoreV1().Nodes().Get(t.Context(), "kept", metav1.GetOptions{}); err != nil {
		t.Fatalf("get node with the same client after the restart: %v", err)
	}
}

func TestControlPlanesAreIsolated(t *testing.T) {
	tier.Full(t)
	a := controlplane.ForTest(t, controlplane.Options{})
	b := controlplane.ForTest(t, controlplane.Options{})
	if _, err := clientset(t, a).CoreV1().Nodes().Create(t.Context(), node("only-in-a"), metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	nodes, err := clientset(t, b).CoreV1().Nodes().List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if len(nodes.Items) != 0 {
		t.Errorf("the second control plane has nodes of the first: %v", nodes.Items)
	}
}

func TestStartErrorIncludesCause(t *testing.T) {
	tier.Full(t)
	_, err := controlplane.Start(t.Context(), controlplane.Options{ExtraAPIServerArgs: []string{"--no-such-flag"}})
	if err == nil {
		t.Fatal("the API server started despite an unknown flag")
	}
	requireContains(t, err.Error(), "no-such-flag")
}

func node(name string) *corev1.Node {
	return &corev1.Node{Name: name}
}
