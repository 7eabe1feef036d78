package health

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Verdict is the outcome of a check.
type Verdict string

const (
	// OK means that the check passed.
	OK Verdict = "ok"
	// Degraded means that the component works, but has a fault. The condition stays True with the check's reason.
	Degraded Verdict = "degraded"
	// Fatal means that the component does not work. The condition is False.
	Fatal Verdict = "fatal"
	// Unknown means that the check could not get a result. The condition is Unknown.
	Unknown Verdict = "unknown"
	// NotApplicable means that the host does not have the component.
	NotApplicable Verdict = "notApplicable"
)

// Result is the outcome of one check run. Message should not contain numbers that change with every run. If it does,
// updates are suppressed; see MessageStabilizer.
type Result struct {
	Verdict Verdict
	// Reason comes from the check's reason table or is one of the reasons in this package.
	Reason  string
	Message string
	// Subjects are the faulty things, if the check can name them.
	Subjects Subjects
	// Codes are set if the reason stands for several errors.
	Codes Codes
	// KernelLog has lines about the fault. A message that repeats must not change it.
	KernelLog KernelLog
	// Occurrences is required for a reason that outlives a reboot.
	Occurrences Occurrences
	// Remembered is true if the check can no longer observe the fault, and reports it from its own memory. A release then ends
	// it, and the check must forget its subjects.
	Remembered bool
	// NoVisit lowers a reason that needs a visit to information, because the host may have been built this way.
	NoVisit bool
	// Hidden is the failing result that the check would report without this one, or nil; see First.
	Hidden *Result
	// TimedOut is true if the run used up its timeout. The scheduler sets it.
	TimedOut bool
	// Inconclusive marks a degraded result that shows neither a fault of this host nor its absence. A fatal check stays
	// fatal, and a check that has not passed in this boot is Unknown.
	Inconclusive bool
}

// Reasons that any check can report.
const (
	// ReasonOK is the reason of a passing check.
	ReasonOK = "OK"
	// ReasonNotApplicable means that the host has nothing for the check to test.
	ReasonNotApplicable = "NotApplicable"
	// ReasonPending means that the check has not run often enough for a verdict.
	ReasonPending = "Pending"
	// ReasonTimeout means that a run exceeded its deadline.
	ReasonTimeout = "CheckTimedOut"
	// ReasonSlow means that runs exceed their deadline, but not yet for long enough to count as a hang.
	ReasonSlow = "CheckSlow"
	// ReasonPanicked means that a run panicked.
	ReasonPanicked = "CheckPanicked"
	// ReasonLooksDisagree means that there were enough consecutive runs for a verdict, but their results conflict.
	ReasonLooksDisagree = "LooksDisagree"
	// ReasonFlapping means that the runs have improved, but the verdict changed too often and is held at its worst.
	ReasonFlapping = "Flapping"
	// ReasonStale means that no run completed within the check's StaleAfter.
	ReasonStale = "ResultStale"
	// ReasonPrerequisite means that the check has no result because a check that it depends on is not passing.
	ReasonPrerequisite = "PrerequisiteFailed"
)

// Status is the status of a condition. It has the same values as in Kubernetes.
type Status string

// Condition statuses. True means healthy for every condition type.
const (
	StatusTrue    Status = "True"
	StatusFalse   Status = "False"
	StatusUnknown Status = "Unknown"
)

// Thresholds are the numbers of consecutive runs needed to change a verdict.
type Thresholds struct {
	// Failure is the number of consecutive non-ok runs after which a passing check fails. The minimum is 1.
	Failure int
	// Success is the number of consecutive ok runs after which a check passes. The minimum is 1.
	Success int
}

// Check is the engine's configuration for one check.
type Check struct {
	// Name is unique, for example "cni-config".
	Name string
	// Definition identifies what the check tests and how, for example as a hash of its options. Verdicts from a
	// different definition are discarded.
	Definition string
	// Condition is the type of the node condition that the check feeds, for example "fettle.dev/NetworkReady".
	Condition  string
	Thresholds Thresholds
	// Severity caps the check's verdict. Empty means SeverityFatal.
	Severity Severity
	// MinHold is the minimum time that a failing check keeps its verdict, even if its runs pass. Zero disables it.
	MinHold  time.Duration
	Flapping Flapping
	// ExternalReasons have their cause outside what the check tests, and do not count as flapping.
	ExternalReasons []string
	// SlowFor is how long a passing check is only degraded, with ReasonSlow, if its runs time out without a result.
	SlowFor time.Duration
	// Reasons and DefaultCondition are those of the check's kind. They determine what its faults mean.
	Reasons          reasons.Table
	DefaultCondition string
	// StaleAfter is how long a verdict stays valid without a completed run. Zero means forever.
	StaleAfter time.Duration
	Clearing   Clearing
	// DependsOn names the prerequisites of this check. While one of them is fatal or unknown, this check is Unknown
	// with ReasonPrerequisite and does not count as a separate failure. Prerequisites that are missing, not applicable
	// or in dry-run mode are ignored.
	DependsOn []string
	// DryRun means that the check runs and is listed, but affects no condition and no count.
	DryRun bool
	// Silences are those of the configuration.
	Silences []fettlev1alpha1.SilencedFault
}

// Severity is the worst verdict that a check can report.
type Severity string

const (
	// SeverityFatal lets a fatal result make the condition False.
	SeverityFatal Severity = "fatal"
	// SeverityDegraded keeps the condition True with the check's reason, even if the result is fatal or unknown.
	SeverityDegraded Severity = "degraded"
	// SeverityInfo makes every failure count as ok. The reason and message still describe the finding.
	SeverityInfo Severity = "info"
)

// Flapping configures flap detection. A check is flapping after Changes verdict changes within Within, or after as many
// reason changes with the same verdict. The zero value disables detection.
type Flapping struct {
	Changes int
	Within  time.Duration
}

// Clearing selects how a fatal verdict is cleared.
type Clearing string

const (
	// ClearByRuns clears it after enough passing runs to reach the threshold. The zero value has the same meaning.
	ClearByRuns Clearing = "looks"
	// ClearByReboot clears it only with passing runs after a reboot, which is detected by the boot ID.
	ClearByReboot Clearing = "reboot"
)

// Condition is a node condition to publish.
type Condition struct {
	Type    string
	Status  Status
	Reason  string
	Message string
}

// CheckState is the reported state of a check after thresholds are applied.
type CheckState struct {
	Name string
	Result
	// Class is empty unless the verdict is degraded or fatal.
	Class reasons.Class
	// Since is when the check reached this verdict and reason.
	Since time.Time
	// DryRun means that the check is listed but has no effect.
	DryRun bool
	// Condition is the type of the node condition that the check feeds.
	Condition string
}

// Counts is the number of checks with each verdict.
type Counts struct{ OK, Degraded, Fatal, Unknown, NotApplicable int }

// Report is the health of a host at one point in time.
type Report struct {
	// Decided is true once no check is pending. An Unknown verdict from a check's own runs counts as decided.
	Decided bool
	// Conditions are the decided conditions, sorted by type. A condition is decided if one of its checks is fatal or
	// all of them are decided. It is omitted if all its checks are NotApplicable.
	Conditions []Condition
	// Pending lists the condition types that are not decided yet, sorted. They must be left unchanged on the Node.
	Pending []string
	// Checks are in configuration order.
	Checks []CheckState
	Counts Counts
	// Summary describes the worst check.
	Summary Summary
	// Shortages are sorted by kind. They come from the hardware inventory, so the Engine does not set them.
	Shortages []Shortage
	// Faults is the result of Record.List.
	Faults []fettlev1alpha1.HostFault
	// FaultsSince is the result of Record.Since.
	FaultsSince time.Time
	// ClockStep is the latest step of the wall clock, which the report's times have followed. It is nil if there was none.
	ClockStep *ClockStep
	// DRA and GPUTest are not set by the Engine. GPUTest is nil until a check has found an NVIDIA GPU.
	DRA     DRA
	GPUTest *fettlev1alpha1.HostGPUTest
}

// Summary is the overall verdict of all checks.
type Summary struct {
	// Verdict is the verdict of the worst check. It is NotApplicable if no check has another verdict.
	Verdict Verdict
	// Reason is the reason of the worst check, or empty if all checks pass.
	Reason string
	// Since is when the worst check reached its verdict and reason, or the earliest such time if several checks share
	// them. If all checks pass, it is when the last one started to pass. For a pending host, it is when the host became
	// pending. It is zero before the first run.
	Since time.Time
}

// DRA has HostStatus.DRADriver and HostStatus.StoppedDRADriver. At most one is set.
type DRA struct{ Offering, Stopped string }
