package planner

import "time"

// CordonTime is how long a cordon that Fettle has not set counts as a sign of another tool's work.
const CordonTime = time.Hour

// Cordon describes a cordon that Fettle has not set.
type Cordon struct {
	// Fresh is true during CordonTime.
	Fresh bool
	// Until is when that ends. It is zero until the controller has recorded the cordon.
	Until time.Time
}

// Describe completes the sentence "The node was". It returns "" unless the cordon is fresh.
func (c Cordon) Describe() string {
	const cordoned = "cordoned by a person or another tool, which counts as work "
	switch {
	case !c.Fresh:
		return ""
	case c.Until.IsZero():
		return cordoned + "for an hour, or until it is uncordoned"
	}
	return cordoned + "until " + c.Until.UTC().Format(time.RFC3339) + ", or until it is uncordoned"
}

func otherController(_ *admitter, c candidate) Wait { return waitFor(OtherController, c.Foreign) }

// foreignNotice does not delay work that has begun, because the notice may never go away.
func foreignNotice(_ *admitter, c candidate) Wait {
	if c.acted {
		return Wait{}
	}
	return waitFor(OtherController, c.Notice)
}

// foreignCordon lets a request for one node pass, because its author has probably drained that node.
func foreignCordon(_ *admitter, c candidate) Wait {
	forOneNode := c.kind == PlannedRequest && !c.bulk
	if !c.ForeignCordon.Fresh || forOneNode || c.preparesNewNode() {
		return Wait{}
	}
	return Wait{OtherController, "it was " + c.ForeignCordon.Describe()}
}
