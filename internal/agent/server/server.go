package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/backoff"
)

// Limits of a listener. Clients are local, send a few hundred bytes and receive tens of kilobytes.
const (
	maxConnections = 16
	maxHeaderBytes = 8 << 10
	maxBodyBytes   = 4 << 10
	readTimeout    = 5 * time.Second
	writeTimeout   = 10 * time.Second
	idleTimeout    = 30 * time.Second
	// shutdownTimeout is how long active requests can take to finish at shutdown.
	shutdownTimeout = time.Second
)

// Limits of the backoff between attempts to listen.
const (
	initialBackoff = time.Second
	maxBackoff     = time.Minute
)

// Options configures a Server.
type Options struct {
	// Socket is the path of the Unix socket. Empty turns it off.
	Socket string
	// MetricsAddress is the TCP address for metrics scrapers. Empty turns it off.
	MetricsAddress string
	// PprofAddress serves Go profiles. Empty turns them off.
	PprofAddress string
	// StatusFile is the path of the world-readable status file. Empty turns it off.
	StatusFile string
	// Agent identifies the agent. Its Stalled field is filled in from Source.
	Agent  api.Agent
	Store  *HealthStore
	Source Source
	// Hardware returns the identity of the host without blocking. It may be nil.
	Hardware func() *fettlev1alpha1.HostHardware
	// Work applies packages to the host. It is nil if the agent does no host work.
	Work Worker
	// GPUs handles requests to release the GPUs. If it is nil, that route is not served.
	GPUs GPUs
	// ClearFlapping discards the flapping history of checks; see health.Engine. If it is nil, that route is not served.
	ClearFlapping func(ctx context.Context, checks []string) (cleared []string, err error)
	// ClearFaults ends the remembered faults of checks. If it is nil, that route is not served.
	ClearFaults func(ctx context.Context, checks []string) (api.ClearedFaults, error)
	Log         *slog.Logger
}

// Server serves the status, metrics and control routes of a running agent.
type Server struct {
	o Options
	// socketTaken is true while another agent listens on the socket. That agent then also owns the status file.
	socketTaken atomic.Bool
	// socketAttempted is closed after the first attempt to listen on the socket.
	socketAttempted     chan struct{}
	socketAttemptedOnce sync.Once
	// done is closed when Run's context is canceled. It ends long polls.
	done <-chan struct{}
}

// New returns a Server. Run starts it.
func New(o Options) *Server { return &Server{o: o, socketAttempted: make(chan struct{})} }

// Status returns the agent's current status.
func (s *Server) Status() api.Status {
	now := api.Status{
		ReportedAt: displayTime(time.Now()), Agent: s.o.Agent, Configuration: s.o.Source.Configuration(), Health: s.o.Store.Health(),
		Cluster: s.o.Source.Cluster(), Credential: s.o.Source.Credential(),
	}
	now.Agent.Stalled, now.Agent.ShuttingDown = s.o.Source.Stalled(), s.shuttingDown()
	if s.o.Work != nil {
		now.Work = new(s.o.Work.Work()).WithoutTails()
	}
	if s.o.Hardware != nil {
		now.Hardware = s.o.Hardware()
	}
	return now
}

// shuttingDown reports whether Run's context is canceled.
func (s *Server) shuttingDown() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

func (s *Server) snapshot() snapshot {
	v := snapshot{status: s.Status(), counters: s.o.Source.Counters(), store: s.o.Store}
	if s.o.Work != nil {
		v.stages = s.o.Work.Stages()
	}
	return v
}

// Run serves until ctx is canceled. It logs and retries failures, such as a socket in use or a read-only directory, and
// does not return because of them.
func (s *Server) Run(ctx context.Context) {
	s.done = ctx.Done()
	var parts sync.WaitGroup
	if s.o.Socket != "" {
		parts.Go(func() { s.serve(ctx, "socket", s.o.Socket, listenSocket, s.routes(true)) })
	}
	if s.o.MetricsAddress != "" {
		parts.Go(func() { s.serve(ctx, "address", s.o.MetricsAddress, listenAddress, s.routes(false)) })
	}
	if s.o.PprofAddress != "" {
		parts.Go(func() { s.serve(ctx, "address", s.o.PprofAddress, listenAddress, pprofRoutes()) })
	}
	if s.o.StatusFile != "" {
		parts.Go(func() { s.runStatusFile(ctx) })
	}
	parts.Wait()
}

// routes returns the HTTP handler. Status messages contain file names and addresses of the host, so /status is served
// only on the root-only socket. Other users can read the status file.
func (s *Server) routes(status bool) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", s.handleHealth)
	mux.HandleFunc("GET /readyz", s.handleReady)
	mux.Handle("GET /metrics", s.metricsHandler())
	if status {
		mux.HandleFunc("GET /status", s.handleStatus)
		s.workRoutes(mux)
		s.gpuRoutes(mux)
		if s.o.ClearFlapping != nil {
			mux.HandleFunc("POST "+api.ClearFlappingRoute, s.clearFlapping)
		}
		if s.o.ClearFaults != nil {
			mux.HandleFunc("POST "+api.ClearFaultsRoute, s.clearFaults)
		}
	}
	return http.MaxBytesHandler(mux, maxBodyBytes)
}

func (s *Server) handleHealth(w http.ResponseWriter, _ *http.Request) {
	if reason := s.o.Source.Stalled(); reason != "" {
		writeUnavailable(w, reason)
		return
	}
	_, _ = io.WriteString(w, "ok\n") // a write error means that the client is gone
}

func (s *Server) handleReady(w http.ResponseWriter, _ *http.Request) {
	if reasons := api.Unready(s.Status()); len(reasons) > 0 {
		writeUnavailable(w, strings.Join(reasons, "\n"))
		return
	}
	_, _ = io.WriteString(w, "ok\n")
}

func writeUnavailable(w http.ResponseWriter, reason string) {
	http.Error(w, reason, http.StatusServiceUnavailable)
}

func (s *Server) handleStatus(w http.ResponseWriter, _ *http.Request) {
	body, err := encode(s.Status())
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(body)
}

func encode(s api.Status) ([]byte, error) {
	body, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode status: %w", err)
	}
	return append(body, '\n'), nil
}

func pprofRoutes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	return mux
}

// serve listens and serves until ctx is canceled. After a failure, it listens again with a backoff.
func (s *Server) serve(ctx context.Context, what, where string, listen func(context.Context, string) (net.Listener, error), routes http.Handler) {
	log := s.o.Log.With(what, where)
	lastErr := ""
	for delays := backoff.Doubling(initialBackoff, maxBackoff); ctx.Err() == nil; {
		listener, err := listen(ctx, where)
		if what == "socket" {
			s.socketTaken.Store(errors.Is(err, errSocketInUse))
			s.socketAttemptedOnce.Do(func() { close(s.socketAttempted) })
		}
		if err == nil {
			log.Info("serving agent endpoints")
			delays, lastErr = backoff.Doubling(initialBackoff, maxBackoff), ""
			err = serveListener(ctx, listener, routes, s.o.Log)
		}
		if ctx.Err() != nil {
			return
		}
		if err.Error() != lastErr {
			lastErr = err.Error()
			log.Warn("cannot serve agent endpoints, retrying", "error", err)
		}
		backoff.Sleep(ctx, delays.Step())
	}
}

// serveListener serves one listener until ctx is canceled.
func serveListener(ctx context.Context, listener net.Listener, routes http.Handler, log *slog.Logger) error {
	all := &connLimiter{limit: maxConnections}
	server := &http.Server{
		Handler: all.wrap(routes), ConnContext: all.add, ConnState: all.removeIfClosed, MaxHeaderBytes: maxHeaderBytes,
		ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	wg.Go(func() {
		<-ctx.Done()
		shutdownCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		if server.Shutdown(shutdownCtx) != nil {
			_ = server.Close() // the grace period is over
		}
	})
	if own, ok := listener.(*socketListener); ok {
		wg.Go(func() { own.watch(ctx) })
	}
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve on %s: %w", listener.Addr(), err)
	}
	return nil
}

func listenAddress(ctx context.Context, address string) (net.Listener, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	return listener, nil
}

// decodeAsRoot decodes the body of a request that only root may make. If it returns false, it has sent the error.
func decodeAsRoot[T any](w http.ResponseWriter, r *http.Request, into *T) bool {
	if err := authorize(r.Context()); err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return false
	}
	body := json.NewDecoder(r.Body)
	body.DisallowUnknownFields()
	if err := body.Decode(into); err != nil {
		http.Error(w, fmt.Sprintf("invalid request: %v", err), http.StatusBadRequest)
		return false
	}
	return true
}
