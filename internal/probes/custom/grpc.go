package custom

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons of grpc.
const (
	GRPCUnreachable = "GRPCUnreachable"
	GRPCCertificate = "GRPCCertificateWrong"
	GRPCNotServing  = "GRPCNotServing"
	GRPCNotAsked    = "GRPCNotAsked"
)

// grpcReasons are API.
var grpcReasons = reasons.Table{
	{Name: GRPCUnreachable, Severity: reasons.Fatal, Says: "no answer came to a gRPC health check", Do: "see whether the server runs, speaks gRPC there, and whether the way there is open from this machine"},
	{Name: GRPCCertificate, Severity: reasons.Fatal, Says: "the gRPC server's certificate is not to be trusted", Do: "see the message; renew the certificate, or correct caFile and serverName"},
	{Name: GRPCNotServing, Severity: reasons.Fatal, Says: "the server says that the service does not serve, or does not know it", Do: "see what the server's log says"},
	{Name: GRPCNotAsked, Severity: reasons.Unknown, Says: "the gRPC server could not be asked, for a reason of the machine's own", Do: "see the message; the file of certificates may be missing, or the machine be out of files or of local ports"},
}

// GRPCOptions configure a grpc check.
type GRPCOptions struct {
	Address            string `key:"address" doc:"host:port of the server; a name is looked up as the machine does"`
	UnixSocket         string `key:"unixSocket" doc:"the machine's path of the server's socket, in place of an address" is:"abspath"`
	Service            string `key:"service" doc:"the service to ask for; empty: the server as a whole"`
	TLS                bool   `key:"tls" doc:"the server speaks TLS"`
	CAFile             string `key:"caFile" doc:"the machine's path of a PEM file with the certificates to trust; empty: those of the agent's system" is:"abspath"`
	ServerName         string `key:"serverName" doc:"the name that the certificate must be for; empty: the address's host"`
	InsecureSkipVerify bool   `key:"insecureSkipVerify" doc:"take any certificate, also one of an attacker"`
	Reason             Reason `key:"reason" doc:"a name of your own for whatever is wrong; empty: the kind's, which tell what it is"`
}

// Validate reports what cannot be asked.
func (o GRPCOptions) Validate(fault func(what, allowed string, keys ...string)) {
	host, port, err := net.SplitHostPort(o.Address)
	n, numberErr := strconv.ParseUint(port, 10, 16)
	switch {
	case o.Address == "" && o.UnixSocket == "":
		fault("is missing", "host:port, or unixSocket", "address")
	case o.Address != "" && o.UnixSocket != "":
		fault("is given beside a socket", "one of both", "address", "unixSocket")
	case o.UnixSocket == "" && (err != nil || host == "" || numberErr != nil || n == 0):
		fault(fmt.Sprintf("%q is not an address with a port", o.Address), "host:port, e.g. 127.0.0.1:9090 or [fd00::1]:443", "address")
	}
	if !o.TLS && (o.CAFile != "" || o.ServerName != "" || o.InsecureSkipVerify) {
		fault("is false, but certificates are spoken of", "true, or neither caFile, serverName nor insecureSkipVerify", "tls", "caFile", "serverName", "insecureSkipVerify")
	}
	if o.InsecureSkipVerify && (o.CAFile != "" || o.ServerName != "") {
		fault("takes any certificate, so that caFile and serverName mean nothing", "false", "insecureSkipVerify", "caFile", "serverName")
	}
	o.Reason.validate(grpcReasons, fault)
}

// OwnReasons declares the user's reason.
func (o GRPCOptions) OwnReasons() reasons.Table { return o.Reason.declared() }

// GRPC is the kind "grpc": does a server say of itself that it serves?
//
// It calls Check of the service grpc.health.v1.Health, over a connection of its own for each look, directly and never
// through a proxy.
var GRPC = probes.Define(probes.Kind{
	Name:        "grpc",
	Condition:   health.AggregateType,
	Description: "Asks a gRPC server for its health, as the gRPC health checking protocol says.",
	Reads:       "the answer to Check of grpc.health.v1.Health",
	Needs:       "a way to the server",
	Costs:       "one connection",
	Reasons:     grpcReasons,
	Interval:    30 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 3, Success: 2},
	Template:    true,
}, func() GRPCOptions { return GRPCOptions{} }, func(env probes.Env, o GRPCOptions) probes.Probe {
	return grpcLook{env: env, GRPCOptions: o}
})

type grpcLook struct {
	env probes.Env
	GRPCOptions
}

func (l grpcLook) Run(ctx context.Context) health.Result {
	return l.Reason.instead(l.look(ctx), GRPCUnreachable, GRPCCertificate, GRPCNotServing)
}

// where names the server for messages.
func (l grpcLook) where() string {
	if l.UnixSocket != "" {
		return l.UnixSocket
	}
	return l.Address
}

func (l grpcLook) look(ctx context.Context) health.Result {
	socket, err := socketPath(ctx, l.env, l.UnixSocket)
	if err != nil {
		return l.judgeSocket(err)
	}
	var failed lastError // of connecting, which gRPC hides
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		connection, err := l.dial(ctx, socket)
		failed.note(err)
		return connection, err
	}
	conn, err := grpc.NewClient("passthrough:///"+l.where(),
		// TLS is spoken below gRPC, so that what is wrong with a certificate can be told from what else is.
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(dial), grpc.WithAuthority(l.authority()),
		grpc.WithDisableServiceConfig(), grpc.WithDisableRetry(), grpc.WithNoProxy(),
		grpc.WithReadBufferSize(0), grpc.WithWriteBufferSize(0),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxContent)),
	)
	if err != nil {
		return probes.Because(grpcReasons, GRPCNotAsked, "%v", err)
	}
	answer, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{Service: l.Service})
	_ = conn.Close() // nothing is under way; after it nobody dials
	switch {
	case err != nil:
		return l.judgeFailure(failed.get(), status.Convert(err))
	case answer.GetStatus() != grpc_health_v1.HealthCheckResponse_SERVING:
		return probes.Because(grpcReasons, GRPCNotServing, "%s says of %s: %s", l.where(), l.service(), answer.GetStatus())
	}
	return probes.OK("%s serves %s", l.where(), l.service())
}

func (l grpcLook) service() string {
	if l.Service == "" {
		return "the server as a whole"
	}
	return l.Service
}

func (l grpcLook) authority() string {
	if l.UnixSocket != "" {
		return "localhost"
	}
	return l.Address
}

// dial connects to the address, or to a socket in its place.
func (l grpcLook) dial(ctx context.Context, socket string) (net.Conn, error) {
	network, address := "tcp", l.Address
	if socket != "" {
		network, address = "unix", socket
	}
	connection, err := (&net.Dialer{KeepAlive: -1}).DialContext(ctx, network, address)
	if err != nil || !l.TLS {
		return connection, err
	}
	config, err := trust(ctx, l.env, l.CAFile, l.ServerName, l.InsecureSkipVerify)
	if err != nil {
		_ = connection.Close() // nothing was said
		return nil, fmt.Errorf("%w: %w", errTrust, err)
	}
	if config.ServerName == "" && l.Address != "" {
		config.ServerName, _, _ = net.SplitHostPort(l.Address)
	}
	config.NextProtos = []string{"h2"}
	secure := tls.Client(connection, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = connection.Close() // it is of no use
		return nil, err
	}
	return secure, nil
}

// errTrust says that the certificates to trust could not be read.
var errTrust = errors.New("which certificates are to be trusted is not known")

func (l grpcLook) judgeSocket(err error) health.Result {
	words, own := socketFault(err)
	if own {
		return probes.Because(grpcReasons, GRPCNotAsked, "%s: %s", l.where(), words)
	}
	return probes.Because(grpcReasons, GRPCUnreachable, "%s: %s", l.where(), words)
}

func (l grpcLook) judgeFailure(connecting error, answer *status.Status) health.Result {
	var certificate *tls.CertificateVerificationError
	switch {
	case errors.As(connecting, &certificate):
		return probes.Because(grpcReasons, GRPCCertificate, "%s: %v", l.where(), certificateFault(certificate.Err))
	case errors.Is(connecting, errTrust), connecting != nil && ownLack(connecting):
		return probes.Because(grpcReasons, GRPCNotAsked, "%s: %s", l.where(), plain(connecting))
	case connecting != nil:
		return probes.Because(grpcReasons, GRPCUnreachable, "%s: %s", l.where(), plain(connecting))
	}
	switch answer.Code() {
	case codes.NotFound:
		return probes.Because(grpcReasons, GRPCNotServing, "%s does not know %s", l.where(), l.service())
	case codes.Unimplemented:
		return probes.Because(grpcReasons, GRPCUnreachable, "%s does not answer gRPC health checks", l.where())
	case codes.DeadlineExceeded:
		return probes.Because(grpcReasons, GRPCUnreachable, "%s: no answer in time", l.where())
	default:
		return probes.Because(grpcReasons, GRPCUnreachable, "%s: %s: %s", l.where(), answer.Code(), answer.Message())
	}
}
