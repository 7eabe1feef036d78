package cni

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/fettle-dev/fettle/internal/probes"
)

// query makes one health request over a connection. problem is what the daemon reports about itself, or "" if it is
// healthy. An error means that no such daemon responded.
type query func(ctx context.Context, conn net.Conn) (problem string, err error)

// errUnexpectedResponse means that a server responded, but not as the daemon is known to.
var errUnexpectedResponse = errors.New("unexpected response")

// maxDaemonResponse limits how many bytes of a daemon's response are read.
const maxDaemonResponse = 64 << 10

func httpQuery(path string) query {
	return func(ctx context.Context, conn net.Conn) (string, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost"+path, http.NoBody)
		if err != nil {
			return "", err
		}
		request.Header.Set("Brief", "true") // otherwise Cilium's response grows with the cluster
		transport := &http.Transport{
			DialContext:       func(context.Context, string, string) (net.Conn, error) { return conn, nil },
			DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: maxDaemonResponse,
		}
		response, err := transport.RoundTrip(request)
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		switch code := response.StatusCode; {
		case code >= http.StatusInternalServerError:
			return fmt.Sprintf("%s returned %d", path, code), nil
		case code >= http.StatusMultipleChoices:
			return "", fmt.Errorf("%w: %s returned %d", errUnexpectedResponse, path, code)
		}
		return ciliumProblem(io.LimitReader(response.Body, maxDaemonResponse)), nil
	}
}

// anyHTTPResponse queries a server that has no health endpoint. Rejecting the request shows that it serves requests.
func anyHTTPResponse(ctx context.Context, conn net.Conn) (string, error) {
	problem, err := httpQuery("/")(ctx, conn)
	if errors.Is(err, errUnexpectedResponse) {
		return "", nil
	}
	return problem, err
}

// ciliumProblem returns the failure in Cilium's status. It ignores warnings, which every start causes.
func ciliumProblem(body io.Reader) string {
	var response struct {
		Cilium struct{ State, Msg string }
	}
	if json.NewDecoder(body).Decode(&response) != nil || response.Cilium.State != "Failure" {
		return ""
	}
	return "Failure: " + response.Cilium.Msg
}

func grpcHealthQuery(ctx context.Context, conn net.Conn) (string, error) {
	client, err := grpc.NewClient("passthrough:///localhost",
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return conn, nil }),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: 2 * probes.HangLimit}), // ctx is the limit
		grpc.WithReadBufferSize(0), grpc.WithWriteBufferSize(0),
	)
	if err != nil {
		return "", err
	}
	response, err := grpc_health_v1.NewHealthClient(client).Check(ctx, &grpc_health_v1.HealthCheckRequest{}, grpc.MaxCallRecvMsgSize(maxDaemonResponse))
	_ = client.Close() // no call is in flight
	switch code := status.Code(err); {
	case code == codes.DeadlineExceeded:
		return "", context.DeadlineExceeded
	case code == codes.Unavailable, code == codes.Canceled:
		return "", err
	case err != nil:
		return "", fmt.Errorf("%w: %s", errUnexpectedResponse, code)
	case response.GetStatus() != grpc_health_v1.HealthCheckResponse_SERVING:
		return response.GetStatus().String(), nil
	}
	return "", nil
}
