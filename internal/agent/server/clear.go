package server

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/fettle-dev/fettle/internal/agent/api"
)

func (s *Server) clearFlapping(w http.ResponseWriter, r *http.Request) {
	serveClear(w, r, func(ctx context.Context, checks []string) (api.CheckNames, error) {
		cleared, err := s.o.ClearFlapping(ctx, checks)
		if err == nil {
			s.o.Log.Info("cleared flapping on request", "checks", cleared)
		}
		return api.CheckNames{Checks: cleared}, err
	})
}

func (s *Server) clearFaults(w http.ResponseWriter, r *http.Request) {
	serveClear(w, r, s.o.ClearFaults)
}

// serveClear responds to root with the result of an operation on the requested checks.
func serveClear[T any](w http.ResponseWriter, r *http.Request, operation func(context.Context, []string) (T, error)) {
	var req api.CheckNames
	if !decodeAsRoot(w, r, &req) {
		return
	}
	response, err := operation(r.Context(), req.Checks)
	if err != nil {
		http.Error(w, err.Error()+"; `nodeagent status` lists the checks", http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(response) // the client has gone
}
