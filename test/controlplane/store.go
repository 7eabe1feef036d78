package controlplane

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
)

// Store writes at most 128 encoded objects to etcd, by keys such as /registry/minions/NAME. The API server serves them like any others,
// but does not validate them. That takes a small part of the time of its own writes.
func (c *ControlPlane) Store(ctx context.Context, objects map[string][]byte) error {
	var puts []any
	for key, value := range objects {
		puts = append(puts, map[string]any{"requestPut": map[string][]byte{"key": []byte(key), "value": value}})
	}
	body, _ := json.Marshal(map[string]any{"success": puts}) // bytes always encode
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://localhost/v3/kv/txn", bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("write to etcd: %w", err)
	}
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", strings.TrimPrefix(c.etcdSocket(), "unix://"))
	}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return fmt.Errorf("write to etcd: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		message, _ := io.ReadAll(response.Body)
		return fmt.Errorf("write to etcd: %s: %s", response.Status, message)
	}
	return nil
}
