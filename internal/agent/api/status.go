package api

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Status is a snapshot of an agent's state. Its JSON form is stable and documented in docs/reference/agent-api.md. Keys are
// added but never renamed, and readers must ignore unknown keys.
type Status struct {
	// ReportedAt is the time of the snapshot, by the host's clock.
	ReportedAt time.Time `json:"saidAt"`
	// EndedAt is the time at which the agent stopped. It is set only in the final status file, so it is zero if the
	// agent is running or was killed.
	EndedAt       time.Time     `json:"endedAt,omitzero"`
	Agent         Agent         `json:"agent"`
	Configuration Configuration `json:"configuration"`
	Health        Health        `json:"health"`
	// Cluster is nil if no cluster is configured.
	Cluster *Cluster `json:"cluster,omitempty"`
	// Credential is nil if there is no credential or it never expires.
	Credential *Credential `json:"credential,omitempty"`
	// Work is the state of host work, without step output. It is nil if the agent does no host work.
	Work *Work `json:"work,omitempty"`
	// Hardware identifies the host and its parts. It is nil until they have been read.
	Hardware *fettlev1alpha1.HostHardware `json:"hardware,omitempty"`
}

// Agent identifies the agent process.
type Agent struct {
	Version string `json:"version"`
	// ID changes at every start.
	ID   string `json:"id"`
	Node string `json:"node"`
	// Mode is DaemonSet or Service.
	Mode      string    `json:"mode"`
	PID       int       `json:"pid"`
	StartedAt time.Time `json:"startedAt"`
	// BootID identifies the host's current boot.
	BootID string `json:"bootID"`
	// PublicKey is the key to which values for this agent are sealed. If it is empty, sealing is unavailable and the
	// agent's log gives the reason.
	PublicKey string `json:"publicKey,omitempty"`
	// Stalled describes why the agent is not making progress. It is empty otherwise.
	Stalled string `json:"stalled,omitempty"`
	// ShuttingDown is true once the agent has started to shut down.
	ShuttingDown bool `json:"ending,omitempty"`
}

// Configuration describes the agent's active configuration.
type Configuration struct {
	// Path is the configuration file. It is empty if there is none.
	Path string `json:"path,omitempty"`
	// Hash identifies the content of the active file.
	Hash string `json:"hash,omitempty"`
	// Generation counts the configurations that this process has applied, starting at 1.
	Generation uint64    `json:"generation"`
	LoadedAt   time.Time `json:"loadedAt,omitzero"`
	// Error explains why the latest configuration is not active and which fallback is used. It is empty otherwise.
	Error string `json:"fault,omitempty"`
	// RestartNeeded lists the changed keys that take effect only after a restart.
	RestartNeeded []string `json:"restartNeeded,omitempty"`
	// RestartBlocked explains why the agent does not restart itself to apply them.
	RestartBlocked string `json:"restartBlocked,omitempty"`
}

// Health holds the results of the host's checks.
type Health struct {
	// Decided is true once every check has a verdict. Before that, nothing is published.
	Decided bool `json:"decided"`
	// Status is Healthy, Degraded, Unhealthy or Unknown.
	Status string `json:"status"`
	// Reason is the reason of the worst check. It is empty if all checks pass.
	Reason     string      `json:"reason,omitempty"`
	Since      time.Time   `json:"since,omitzero"`
	Counts     Counts      `json:"counts"`
	Conditions []Condition `json:"conditions"`
	// Pending lists the condition types without a verdict. They keep their current value on the Node.
	Pending []string `json:"pending,omitempty"`
	Checks  []Check  `json:"checks"`
	// Faults are the open and the recent faults, as in the Host.
	Faults []fettlev1alpha1.HostFault `json:"faults,omitempty"`
}

// Counts counts checks by verdict.
type Counts struct {
	OK            int `json:"ok"`
	Degraded      int `json:"degraded"`
	Fatal         int `json:"fatal"`
	Unknown       int `json:"unknown"`
	NotApplicable int `json:"notApplicable"`
}

// Condition is a condition as it is published, or would be in a cluster.
type Condition struct {
	Type    string `json:"type"`
	Status  string `json:"status"`
	Reason  string `json:"reason"`
	Message string `json:"message,omitempty"`
}

// Check is the current state of one check.
type Check struct {
	Name      string `json:"name"`
	Condition string `json:"condition"`
	// Verdict is ok, degraded, fatal, unknown or notApplicable.
	Verdict string    `json:"verdict"`
	Reason  string    `json:"reason"`
	Message string    `json:"message,omitempty"`
	Since   time.Time `json:"since,omitzero"`
	// Class is what a degraded or fatal verdict means for jobs.
	Class fettlev1alpha1.FaultClass `json:"class,omitempty"`
	// Subjects are the faulty things, such as PCI addresses, units or mount points.
	Subjects []string `json:"subjects,omitempty"`
	// LastRun is the time at which the last run finished. It is zero before the first run.
	LastRun time.Time `json:"lastLook,omitzero"`
	// TookSeconds is the duration of the last run.
	TookSeconds float64 `json:"tookSeconds,omitempty"`
	DryRun      bool    `json:"dryRun,omitempty"`
}

// Cluster describes the agent's connection to the API server.
type Cluster struct {
	// Joined is true while the agent has an API server to connect to.
	Joined bool   `json:"joined"`
	Server string `json:"server,omitempty"`
	// Origin is the source of the server's address.
	Origin string `json:"origin,omitempty"`
	Lease  Lease  `json:"lease"`
	// Publishing is the state of publishing the conditions to the Node.
	Publishing Publishing `json:"publishing"`
	// LastApplied is when this process last wrote the conditions. It is zero before the first write.
	LastApplied time.Time `json:"lastApplied,omitzero"`
}

// Lease describes the agent's heartbeat Lease.
type Lease struct {
	Held bool `json:"held"`
	// State is a state from package heartbeat, e.g. Holding or IdentityConflict.
	State string `json:"state"`
	// Detail explains why the Lease is not held.
	Detail string `json:"detail,omitempty"`
	// RenewedAt is the time of the last renewal. It is zero if there was none since the agent joined the cluster.
	RenewedAt time.Time `json:"renewedAt,omitzero"`
}

// Publishing describes whether the latest report is published.
type Publishing struct {
	Current bool   `json:"current"`
	Detail  string `json:"detail,omitempty"`
	// WritesRejected is true while the Lease is not renewed because the API server has rejected all status writes for
	// too long.
	WritesRejected bool `json:"unheard,omitempty"`
}

// Credential describes the agent's credential for the API server.
type Credential struct {
	ExpiresAt time.Time `json:"expiresAt,omitzero"`
	// Renews is true if the agent renews the credential automatically. Otherwise Detail gives the reason.
	Renews bool   `json:"renews"`
	Detail string `json:"detail,omitempty"`
	// RenewAt is the time of the next renewal, and RenewedAt that of the last one by this process. Each is zero if
	// there is none yet.
	RenewAt   time.Time `json:"renewAt,omitzero"`
	RenewedAt time.Time `json:"renewedAt,omitzero"`
	// Error is set if the credential is rejected or could not be renewed.
	Error string `json:"fault,omitempty"`
}
