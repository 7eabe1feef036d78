package nodeconfig

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"

	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/text"
)

// Hosts returns the servers that containerd would pull a registry's images from, in its order.
func (n Node) Hosts(registry string) ([]image.Host, error) {
	if n.TrustOnly {
		return nil, nil
	}
	// An invalid config.toml must not stop the pull of the package that repairs it. Credentials reports the error.
	if config, _ := hostlayout.ReadContainerdRegistries(n.Host); config.ConfigPath == "" {
		return n.inlineHosts(config, registry)
	}
	return n.directoryHosts(registry)
}

// directoryHosts returns the servers in a registry's directory below certs.d, if it has one.
func (n Node) directoryHosts(registry string) ([]image.Host, error) {
	names := []string{registry, "_default"}
	if host, port, found := strings.CutLast(registry, ":"); found && host != "" {
		names = slices.Insert(names, 0, host+"_"+port+"_")
	}
	for _, root := range append(hostlayout.ReadContainerd(n.Host).RegistryDirs, crioCertificates) {
		for _, name := range names {
			dir := path.Join(root, name)
			if info, err := n.Host.Stat(dir); err == nil && info.IsDir() {
				return n.readHosts(dir)
			}
		}
	}
	return nil, nil
}

// crioCertificates has the CAs and client certificates of CRI-O, in the layout of Docker's certs.d.
const crioCertificates = "/etc/containers/certs.d"

// hostTable is the top level of a hosts.toml, or one of its [host] tables.
type hostTable struct {
	Server       string
	Host         map[string]hostTable
	Capabilities []string
	// CA and the values of Header are a string or a list of strings. Client may also be a list of pairs.
	CA, Client   any
	Header       map[string]any
	SkipVerify   bool `toml:"skip_verify"`
	OverridePath bool `toml:"override_path"`
	// Rewrite maps regular expressions to replacements. Only k3s and RKE2 have it.
	// If several match, the first in alphabetical order applies.
	Rewrite map[string]string
}

func (n Node) readHosts(dir string) ([]image.Host, error) {
	file := path.Join(dir, "hosts.toml")
	content, err := n.Host.ReadFile(file)
	var tables []hostTable
	switch {
	case errors.Is(err, fs.ErrNotExist):
		file = dir
		tables, err = n.dockerCertificates(dir)
	case err == nil:
		tables, err = parseHosts(text.ToUTF8(content))
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	var hosts []image.Host
	for _, table := range tables {
		if len(table.Capabilities) > 0 && !slices.Contains(table.Capabilities, "pull") {
			continue
		}
		host, err := n.host(dir, table)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", file, err)
		}
		hosts = append(hosts, host)
	}
	if len(hosts) == 0 {
		return nil, fmt.Errorf(`read %s: no host has the capability "pull"`, file)
	}
	return hosts, nil
}

// decodeTOML adds the line to the decoder's error.
func decodeTOML(content []byte, into any) error {
	err := toml.Unmarshal(content, into)
	if decode, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, _ := decode.Position()
		return fmt.Errorf("line %d: %w", line, err)
	}
	return err
}

// parseHosts returns the [host] tables in the order of the file, followed by the top level. Server is set in each.
func parseHosts(content []byte) ([]hostTable, error) {
	var top hostTable
	if err := decodeTOML(content, &top); err != nil {
		return nil, err
	}
	var tables []hostTable
	var parser unstable.Parser // a map has lost the order
	for parser.Reset(content); parser.NextExpression(); {
		expression := parser.Expression()
		if expression.Kind != unstable.Table {
			continue
		}
		key := expression.Key()
		if !key.Next() || string(key.Node().Data) != "host" || !key.Next() {
			continue
		}
		server := string(key.Node().Data)
		if table, ok := top.Host[server]; ok {
			delete(top.Host, server)
			table.Server = server
			tables = append(tables, table)
		}
	}
	return append(tables, top), nil
}

// dockerCertificates describes a directory without a hosts.toml: *.crt are CAs, and *.cert with *.key are client certificates.
func (n Node) dockerCertificates(dir string) ([]hostTable, error) {
	entries, err := n.Host.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var cas, clients []any
	for _, entry := range entries {
		if path.Ext(entry.Name()) == ".crt" {
			cas = append(cas, entry.Name())
		} else if base, ok := strings.CutSuffix(entry.Name(), ".cert"); ok {
			clients = append(clients, []any{entry.Name(), base + ".key"})
		}
	}
	return []hostTable{{CA: cas, Client: clients}}, nil
}

func (n Node) host(dir string, table hostTable) (host image.Host, err error) {
	host = image.Host{
		DigestsOnly: len(table.Capabilities) > 0 && !slices.Contains(table.Capabilities, "resolve"),
		SkipVerify:  table.SkipVerify,
		Header:      http.Header{},
	}
	if table.Server != "" {
		if host.URL, err = apiRoot(table.Server, table.OverridePath); err != nil {
			return host, err
		}
	}
	for _, source := range slices.Sorted(maps.Keys(table.Rewrite)) {
		pattern, err := regexp.Compile(source)
		if err != nil {
			return host, fmt.Errorf("rewrite: %w", err)
		}
		host.Rewrites = append(host.Rewrites, image.Rewrite{Pattern: pattern, Replacement: table.Rewrite[source]})
	}
	for key, values := range table.Header {
		host.Header[http.CanonicalHeaderKey(key)] = stringsOf(values)
	}
	for _, file := range stringsOf(table.CA) {
		content, err := n.readCertificates(inDir(dir, file))
		if err != nil {
			return host, fmt.Errorf("ca: %w", err)
		}
		host.CAs = append(append(host.CAs, content...), '\n')
	}
	for _, client := range listOf(table.Client) {
		certificate, err := n.clientCertificate(dir, stringsOf(client))
		if err != nil {
			return host, fmt.Errorf("client %v: %w", client, err)
		}
		host.Certificates = append(host.Certificates, certificate)
	}
	return host, nil
}

func apiRoot(server string, overridePath bool) (*url.URL, error) {
	if !strings.Contains(server, "://") {
		server = "https://" + server
	}
	root, err := url.Parse(server)
	if err != nil || root.Host == "" || root.Scheme != "https" && root.Scheme != "http" {
		return nil, fmt.Errorf("host %q must be a URL such as https://mirror.example.com", server)
	}
	root.Path = strings.TrimSuffix(root.Path, "/")
	if !overridePath && !strings.HasSuffix(root.Path, "/v2") {
		root.Path += "/v2"
	}
	return root, nil
}

// clientCertificate reads a certificate and its key from a pair of files, or from one file that has both.
func (n Node) clientCertificate(dir string, files []string) (tls.Certificate, error) {
	if len(files) == 0 || len(files) > 2 {
		return tls.Certificate{}, errors.New("must be a path or a pair of paths")
	}
	certificate, err := n.Host.ReadFile(inDir(dir, files[0]))
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := n.Host.ReadFile(inDir(dir, cmp.Or(files[len(files)-1], files[0])))
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}

func inDir(dir, file string) string {
	if path.IsAbs(file) {
		return file
	}
	return path.Join(dir, file)
}

// listOf returns the elements of a TOML array, or a single value as a list of one.
func listOf(value any) []any {
	if list, ok := value.([]any); ok || value == nil {
		return list
	}
	return []any{value}
}

func stringsOf(value any) (all []string) {
	for _, element := range listOf(value) {
		all = append(all, fmt.Sprint(element))
	}
	return all
}
