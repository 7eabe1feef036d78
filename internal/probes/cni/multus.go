package cni

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/containernetworking/cni/libcni"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
)

// multusConfig holds the keys with which Multus names the networks that every pod joins.
type multusConfig struct {
	Delegates []json.RawMessage `json:"delegates"`
	// ClusterNetwork is a file, a directory, or the name of a network in the cluster.
	ClusterNetwork string `json:"clusterNetwork"`
	BinDir         string `json:"binDir"`
}

func isMultus(p *libcni.PluginConfig) bool {
	return p.Network.Type == "multus" || p.Network.Type == "multus-shim"
}

// delegatesOf returns the networks that a Multus plugin delegates to, and its additional plugin directory. Networks
// that only the cluster or Multus' own container knows are left out.
func (c configChecker) delegatesOf(file string, p *libcni.PluginConfig) (networks []*libcni.NetworkConfigList, binDir string, failure *health.Result) {
	var m multusConfig
	if !isMultus(p) {
		return nil, "", nil
	}
	if err := json.Unmarshal(p.Bytes, &m); err != nil {
		return nil, "", failureResult(ConfigInvalid, "%s: %v", file, err)
	}
	// The daemon behind multus-shim can add a network from its own configuration.
	if p.Network.Type == "multus" && len(m.Delegates) == 0 && m.ClusterNetwork == "" {
		return nil, "", failureResult(ConfigInvalid, "%s: multus has neither delegates nor a clusterNetwork", file)
	}
	for i, delegate := range m.Delegates {
		list, err := parseDelegate(delegate)
		if err != nil {
			return nil, "", failureResult(ConfigInvalid, "%s: delegates[%d]: %v", file, i, err)
		}
		networks = append(networks, list)
	}
	if !path.IsAbs(m.ClusterNetwork) || path.Ext(m.ClusterNetwork) == "" {
		return networks, m.BinDir, nil
	}
	// The path refers to Multus' container, which mounts the host's directories below one of these prefixes.
	at := path.Join("/", strings.TrimPrefix(strings.TrimPrefix(m.ClusterNetwork, "/hostroot/"), "/host/"))
	if _, err := c.host.Stat(at); isNotExist(err) {
		if path.Dir(at) == path.Clean(c.ConfigDir) {
			failure = new(failureResult(ConfigMissing, "%s delegates to %s, which does not exist", file, at).About(at))
		}
		return networks, m.BinDir, failure
	}
	content, failure := c.read(at)
	if failure != nil {
		return nil, "", failure
	}
	list, err := parse(at, content)
	if err != nil {
		return nil, "", new(failureResult(ConfigInvalid, "%s, to which %s delegates: %v", at, file, err).About(at))
	}
	return append(networks, list), m.BinDir, nil
}

// parseDelegate parses an inline network, which is a list or a single plugin. Multus does not require a name.
func parseDelegate(content []byte) (*libcni.NetworkConfigList, error) {
	var list struct {
		Name    string            `json:"name"`
		Plugins []json.RawMessage `json:"plugins"`
	}
	if err := json.Unmarshal(content, &list); err != nil {
		return nil, err
	}
	if list.Plugins == nil {
		list.Plugins = []json.RawMessage{content}
	}
	parsed := &libcni.NetworkConfigList{Name: list.Name}
	for i, raw := range list.Plugins {
		plugin, err := libcni.NetworkPluginConfFromBytes(raw)
		if err != nil {
			return nil, fmt.Errorf("plugin %d: %w", i, err)
		}
		parsed.Plugins = append(parsed.Plugins, plugin)
	}
	return parsed, nil
}

// removalFilter keeps cni-config passing while a daemon that deletes its configuration restarts.
type removalFilter struct {
	env probes.Env
	// expected is true if the last valid configuration belongs to such a daemon.
	expected bool
	grace    graceFilter
}

func (f *removalFilter) apply(ctx context.Context, c configChecker, r health.Result) health.Result {
	isRemovable := r.Subjects == health.NewSubjects(c.ConfigDir) || r.Subjects == health.NewSubjects(path.Join(c.ConfigDir, ovnConfig))
	removed := r.Reason == ConfigMissing && isRemovable
	switch {
	case r.Verdict == health.OK:
		f.expected = c.usesPlugin(func(p pluginFacts) bool { return p.removesConfig })
	case !removed || !f.expected:
		f.expected = false
		return r
	}
	return f.grace.apply(r, removed && f.env.InOutage(ctx), defaultRestartGrace, time.Now())
}
