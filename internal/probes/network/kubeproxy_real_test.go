package network

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/tier"
)

// fakeIPTables accepts all rules until the file "broken" appears beside it.
const fakeIPTables = `#!/bin/sh
case "$0 $1" in
*--version) echo "iptables v1.8.9" ;;
*-restore*) [ ! -e "${0%/*}/broken" ] && : >"${0%/*}/synced" ;;
esac
`

// forward makes a loopback address of the test process reachable in the namespace.
func (s testNamespace) forward(address string) {
	l, err := net.Listen("tcp", address)
	must.NoError(s, err)
	s.Cleanup(func() { l.Close() })
	relay := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	go func() {
		for inside, err := l.Accept(); err == nil; inside, err = l.Accept() {
			outside, err := net.Dial("tcp", address)
			if err != nil {
				inside.Close()
				continue
			}
			go relay(inside, outside)
			go relay(outside, inside)
		}
	}()
}

func (s testNamespace) startKubeProxy(c *controlplane.ControlPlane, dir string) *process.Process {
	s.up("lo")
	s.forward(strings.TrimPrefix(c.Config().Host, "https://"))
	for _, name := range []string{"iptables", "iptables-save", "iptables-restore"} {
		must.NoError(s, os.WriteFile(filepath.Join(dir, name), []byte(fakeIPTables), 0o700))
	}
	proxy, err := process.Start(process.Spec{
		Command: []string{
			"nsenter", fmt.Sprintf("--net=/proc/%d/fd/%d", os.Getpid(), int(s.ns)), filepath.Join(c.BinDir(), kubeProxyName),
			"--kubeconfig=" + c.Kubeconfig(), "--hostname-override=n1", "--proxy-mode=iptables", "--iptables-sync-period=1s", "--oom-score-adj=0",
			// Some conntrack settings apply to the whole kernel.
			"--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0",
		},
		Env: []string{"PATH=" + dir}, Log: filepath.Join(dir, "log"),
	})
	must.NoError(s, err)
	s.Cleanup(proxy.Kill)
	return proxy
}

func TestRealKubeProxy(t *testing.T) {
	tier.Root(t)
	c := controlplane.ForTest(t, controlplane.Options{})
	dir := t.TempDir()
	s := newTestNamespace(t)
	kubectl := func(args ...string) {
		done := make(chan error)
		go func() { // outside the namespace
			_, err := c.Kubectl(t.Context(), args...)
			done <- err
		}()
		must.NoError(s, <-done)
	}
	const node = "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\nstatus: {addresses: [{type: InternalIP, address: 192.0.2.1}]}"
	must.NoError(s, os.WriteFile(dir+"/node.yaml", []byte(node), 0o600))
	kubectl("create", "-f", dir+"/node.yaml")
	proxy := s.startKubeProxy(c, dir)
	p := newKubeProxyProbe(probes.Env{Host: proxyPhase{}.host(t)})
	awaitProxy := func(what string, done func(context.Context) bool) {
		t.Helper()
		await.Within(waitTimeout).Observed(t, what, func() (bool, string) {
			ctx, cancel := context.WithTimeout(t.Context(), ServiceProxy.Timeout)
			defer cancel()
			return done(ctx), proxy.LogTail()
		})
	}
	reports := func(reason string) func(context.Context) bool {
		return func(ctx context.Context) bool { return p.inspect(queryKubeProxy(ctx, p.dial)).Reason == reason }
	}
	awaitProxy("the start", reports(health.ReasonOK))

	kubectl("taint", "node", "n1", "ToBeDeletedByClusterAutoscaler=1:NoSchedule")
	awaitProxy("/healthz to fail in a scale-down", func(ctx context.Context) bool {
		code, _, _ := getProxyHealth(ctx, p.dial, "/healthz")
		return code == http.StatusServiceUnavailable
	})
	awaitProxy("the check to pass in a scale-down", reports(health.ReasonOK))

	awaitProxy("the first sync", func(context.Context) bool {
		_, err := os.Stat(dir + "/synced")
		return err == nil
	})
	must.NoError(s, os.WriteFile(dir+"/broken", nil, 0o600))
	kubectl("create", "service", "clusterip", "web", "--tcp=80")
	awaitProxy("failing syncs", reports(KubeProxyStalled))
	must.NoError(s, os.Remove(dir+"/broken"))
	awaitProxy("the recovery", reports(health.ReasonOK))

	p.env.Host = proxyPhase{process: kubeProxyName}.host(t) // the real /proc also has the proxies of other tests
	proxy.Signal(syscall.SIGSTOP)
	awaitProxy("a frozen process", reports(KubeProxyStalled))
	proxy.Kill()
	p.env.Host = proxyPhase{}.host(t)
	awaitProxy("a dead process", reports(KubeProxyDown))
}
