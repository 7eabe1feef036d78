package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// ClearFlappingRoute is the route that ClearFlapping posts to.
const ClearFlappingRoute = "/checks/clear-flapping"

// ClearFaultsRoute is the route that ClearFaults posts to.
const ClearFaultsRoute = "/checks/clear-faults"

// CheckNames is the body of a request to ClearFlappingRoute or ClearFaultsRoute, and of the response of the first.
type CheckNames struct {
	Checks []string `json:"checks"`
}

// ClearFlapping makes the agent that listens on socket discard the flapping history of the named checks, or of all. It
// returns those that were flapping, or a *RequestError if the agent rejects the request.
func ClearFlapping(ctx context.Context, socket string, checks []string) ([]string, error) {
	cleared, err := postChecks[CheckNames](ctx, socket, ClearFlappingRoute, checks)
	return cleared.Checks, err
}

// ClearedFaults is the response of ClearFaultsRoute.
type ClearedFaults struct {
	// Ended are the remembered faults that have ended. Remaining are those that their checks still find.
	Ended     []fettlev1alpha1.HostFault `json:"ended,omitempty"`
	Remaining []fettlev1alpha1.HostFault `json:"remaining,omitempty"`
}

// ClearFaults is like ClearFlapping for the remembered faults of checks.
func ClearFaults(ctx context.Context, socket string, checks []string) (ClearedFaults, error) {
	return postChecks[ClearedFaults](ctx, socket, ClearFaultsRoute, checks)
}

func postChecks[T any](ctx context.Context, socket, route string, checks []string) (response T, _ error) {
	content, err := json.Marshal(CheckNames{Checks: checks})
	if err != nil {
		return response, fmt.Errorf("encode request: %w", err)
	}
	status, body, err := roundTrip(ctx, socket, http.MethodPost, route, bytes.NewReader(content))
	if err != nil {
		return response, err
	}
	if status != http.StatusOK {
		return response, &RequestError{Status: status, Message: strings.TrimSpace(string(body))}
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return response, fmt.Errorf("decode response from %s: %w", socket, err)
	}
	return response, nil
}
