package maintenance

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// The functions of this file accept a nil attempt, so that they can be applied to Current, Rechecking and lastAttempt.

// attemptState is how far an attempt has come. The values are in order, but an attempt that is no longer needed skips acting.
type attemptState uint8

const (
	noAttempt attemptState = iota
	// preparing includes the drain.
	preparing
	acting
	verifying
)

func attemptStateOf(a *fettlev1alpha1.Attempt) attemptState {
	switch {
	case a == nil:
		return noAttempt
	case a.VerifyTime != nil:
		return verifying
	case a.ActionTime != nil:
		return acting
	}
	return preparing
}

// lastAttempt returns the latest attempt of the steps, even if it has ended, or nil.
func lastAttempt(s *fettlev1alpha1.MaintenanceStatus) *fettlev1alpha1.Attempt {
	if len(s.Attempts) == 0 {
		return nil
	}
	return &s.Attempts[len(s.Attempts)-1]
}

func isAttemptOf(a *fettlev1alpha1.Attempt, action fettlev1alpha1.StepAction) bool {
	return a != nil && a.Action == action
}

// isTest reports whether an attempt is an active test of a verification.
func isTest(a *fettlev1alpha1.Attempt) bool {
	return isAttemptOf(a, fettlev1alpha1.StepVerifyGPUs) || isAttemptOf(a, fettlev1alpha1.StepVerifyPackage)
}

// testsGPUs reports whether an attempt is the load test, as a step or in a verification.
func testsGPUs(a *fettlev1alpha1.Attempt) bool {
	return isAttemptOf(a, fettlev1alpha1.StepTestGPUs) || isAttemptOf(a, fettlev1alpha1.StepVerifyGPUs)
}

// hasActed reports whether an attempt has requested its action.
func hasActed(a *fettlev1alpha1.Attempt) bool { return a != nil && a.ActionTime != nil }

// hasRequested reports whether an attempt has acted, and its action is the given one.
func hasRequested(a *fettlev1alpha1.Attempt, action fettlev1alpha1.StepAction) bool {
	return hasActed(a) && a.Action == action
}

// hasRequestedAgent reports whether an attempt has requested an action that the node's agent performs.
func hasRequestedAgent(a *fettlev1alpha1.Attempt) bool {
	return hasActed(a) && stepKinds[a.Action].agent
}

// isOpen reports whether an attempt exists and has no result yet.
func isOpen(a *fettlev1alpha1.Attempt) bool { return a != nil && a.EndTime == nil }

// hasEnded reports whether an attempt has a result.
func hasEnded(a *fettlev1alpha1.Attempt) bool { return a != nil && a.EndTime != nil }
