package cni

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/containernetworking/cni/libcni"
	"github.com/containernetworking/cni/pkg/utils"

	"github.com/fettle-dev/fettle/internal/health"
)

// network holds the parts of a CNI configuration file that the check needs.
type network struct {
	name, file string
	plugins    []string // required binaries, in configuration order
	// binDirs are searched in addition to the runtime's directories.
	binDirs []string
	// configs are the plugins that every pod uses, including the delegates of Multus.
	configs []*libcni.PluginConfig
}

// load reads and parses a configuration file as the runtime would.
func (c configChecker) load(file string) (network, *health.Result) {
	content, failure := c.read(file)
	if failure != nil {
		return network{}, failure
	}
	list, err := parse(file, content)
	if err != nil {
		return network{}, failureResult(ConfigInvalid, "%s: %v", file, err)
	}
	if !list.LoadOnlyInlinedPlugins && path.Ext(file) == ".conflist" {
		more, failure := c.loadPluginDir(path.Join(path.Dir(file), list.Name))
		if failure != nil {
			return network{}, failure
		}
		list.Plugins = append(list.Plugins, more...)
	}
	if len(list.Plugins) == 0 {
		return network{}, failureResult(ConfigInvalid, "%s: no plugins", file)
	}
	if err := utils.ValidateNetworkName(list.Name); err != nil {
		return network{}, failureResult(ConfigInvalid, "%s: invalid network name %q", file, list.Name)
	}
	n := network{name: list.Name, file: file}
	plugins := list.Plugins
	for _, p := range list.Plugins {
		delegates, binDir, failure := c.delegatesOf(file, p)
		if failure != nil {
			return network{}, failure
		}
		for _, delegate := range delegates {
			plugins = slices.Concat(plugins, delegate.Plugins)
		}
		if path.IsAbs(binDir) {
			n.binDirs = append(n.binDirs, binDir)
		}
	}
	n.configs = plugins
	for _, p := range plugins {
		needed, err := requiredBinaries(p)
		if err != nil {
			return network{}, failureResult(ConfigInvalid, "%s: %v", file, err)
		}
		n.plugins = append(n.plugins, needed...)
	}
	return n, nil
}

// usesPlugin reports whether the runtime's configuration is valid and has a plugin whose facts match.
func (c configChecker) usesPlugin(match func(pluginFacts) bool) bool {
	files, err := c.configFiles()
	if err != nil || len(files) == 0 {
		return false
	}
	n, _ := c.load(files[0]) // an invalid configuration has no plugins
	return slices.ContainsFunc(n.configs, func(p *libcni.PluginConfig) bool { return slices.ContainsFunc(factsOf(p), match) })
}

// parse turns a file's content into a list of plugins; a *.conf or *.json file holds a single one.
func parse(file string, content []byte) (*libcni.NetworkConfigList, error) {
	if len(strings.TrimSpace(string(content))) == 0 {
		return nil, errors.New("the file is empty")
	}
	if path.Ext(file) == ".conflist" {
		return libcni.NetworkConfFromBytes(content)
	}
	single, err := libcni.NetworkPluginConfFromBytes(content)
	if err != nil {
		return nil, err
	}
	return libcni.ConfListFromConf(single) //nolint:staticcheck // deprecated, and still what runtimes do with such files
}

// loadPluginDir reads the plugin configurations that extend a list and are stored as separate files in dir.
func (c configChecker) loadPluginDir(dir string) ([]*libcni.PluginConfig, *health.Result) {
	entries, err := c.host.ReadDir(dir)
	switch {
	case isNotExist(err):
		return nil, nil
	case err != nil:
		return nil, failureResult(ConfigUnreadable, "%v", err)
	}
	var plugins []*libcni.PluginConfig
	for _, e := range entries {
		if e.IsDir() || path.Ext(e.Name()) != ".conf" {
			continue
		}
		file := path.Join(dir, e.Name())
		content, failure := c.read(file)
		if failure != nil {
			return nil, failure
		}
		plugin, err := libcni.NetworkPluginConfFromBytes(content)
		if err != nil {
			return nil, new(failureResult(ConfigInvalid, "%s: %v", file, err).About(file))
		}
		plugins = append(plugins, plugin)
	}
	return plugins, nil
}

// requiredBinaries lists the binaries that a plugin's configuration requires: the plugin itself, its IPAM plugin and
// its delegate.
func requiredBinaries(p *libcni.PluginConfig) ([]string, error) {
	var delegating struct {
		Delegate struct {
			Type string `json:"type"`
		} `json:"delegate"`
	}
	// The format of delegate is plugin-specific, so ignore one that does not parse.
	_ = json.Unmarshal(p.Bytes, &delegating)
	needed := []string{p.Network.Type, delegating.Delegate.Type}
	if builtInIPAM[p.Network.Type] != p.Network.IPAM.Type {
		needed = append(needed, p.Network.IPAM.Type)
	}
	if p.Network.Type == "flannel" {
		// The flannel plugin only delegates. By default it calls bridge with host-local.
		needed = append(needed, defaultIfUnset(delegating.Delegate.Type, "bridge"), defaultIfUnset(p.Network.IPAM.Type, "host-local"))
	}
	var names []string
	for _, name := range needed {
		switch {
		case name == "":
		case strings.ContainsRune(name, '/'), name == ".", name == "..":
			return nil, fmt.Errorf("plugin type %q is not a valid file name", name)
		default:
			names = append(names, name)
		}
	}
	return names, nil
}

func defaultIfUnset(configured, otherwise string) string {
	if configured != "" {
		return ""
	}
	return otherwise
}

// builtInIPAM maps a plugin to the IPAM type that it handles itself, without a binary of that name.
var builtInIPAM = map[string]string{"azure-vnet": "azure-cns", "antrea": "antrea"}
