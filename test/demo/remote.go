package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const badSpareFlag = "bad-spare"

// socketBeside returns the socket through which break and fix reach the running demo. They never use the kubeconfig itself,
// which could be that of a real cluster.
func socketBeside(kubeconfig string) string {
	return filepath.Join(filepath.Dir(kubeconfig), "demo.sock")
}

// serveRemote serves break and fix. They finish also if their client has gone, so that no node stays switched off.
func (c *cluster) serveRemote(ctx context.Context) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", socketBeside(c.plane.Kubeconfig()))
	if err != nil {
		return err
	}
	routes := http.NewServeMux()
	route := func(name, result string, do func(args url.Values) error) {
		routes.HandleFunc("POST /"+name, func(w http.ResponseWriter, r *http.Request) {
			if err := do(r.URL.Query()); err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
			fmt.Fprintln(w, result)
		})
	}
	route("break", "The simulated part has failed.", func(args url.Values) error { return c.servers.cause(ctx, args.Get("NODE"), args.Get("FAULT")) })
	route("fix", "The simulated technician has replaced the faulty parts.", func(args url.Values) error {
		return c.servers.fix(ctx, args.Get("NODE"), args.Get(badSpareFlag) == "true")
	})
	server := &http.Server{Handler: routes, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }()
	c.stops = append(c.stops, func() { _ = server.Close() })
	return nil
}

// remoteCommand returns a command that sends its flags and arguments to the running demo. The arguments get their names in usage.
func remoteCommand(usage, short, details string) *cobra.Command {
	names := strings.Fields(usage)[1:]
	return &cobra.Command{
		Use:   usage,
		Short: short,
		Long:  short + ". " + details,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != len(names) {
				return fmt.Errorf("usage: fettle-demo %s\n%s", usage, details)
			}
			query := url.Values{}
			for i, name := range names {
				query.Set(name, args[i])
			}
			cmd.Flags().Visit(func(f *pflag.Flag) { query.Set(f.Name, f.Value.String()) })
			return post(cmd.Context(), "http://demo/"+cmd.Name()+"?"+query.Encode())
		},
	}
}

func post(ctx context.Context, address string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, nil)
	if err != nil {
		return err
	}
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socketBeside(os.Getenv("KUBECONFIG")))
	}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return fmt.Errorf("KUBECONFIG is not that of a running demo; run `make demo HOLD=true`, and then the export command that it prints: %w", err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		return errors.New(strings.TrimSpace(string(text)))
	}
	fmt.Print(string(text))
	return err
}
