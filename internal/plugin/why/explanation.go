package why

import "github.com/fettle-dev/fettle/internal/plugin/advice"

// Link is one step of an explanation.
type Link struct {
	// Kind is what the link is about, such as check, condition, rule, taint, rollout or waits for.
	Kind string `json:"kind"`
	Name string `json:"name,omitempty"`
	// Reason is the reason in the API object, if it has one.
	Reason string `json:"reason,omitempty"`
	// Text can have several lines.
	Text string `json:"text"`
}

// Explanation is the answer to "why": the links from cause to effect, and what helps.
type Explanation struct {
	// Subject is node/NAME or nodewright/NAME.
	Subject string `json:"subject"`
	// Summary is the answer in one sentence.
	Summary string `json:"summary"`
	Chain   []Link `json:"chain"`
	// Actions has advice without a command, then the best command, and then at most two others. What helps the node's pods or
	// other nodes follows, and a silence is last.
	Actions []advice.Action `json:"actions"`
	// Short has the fault of a node, what Fettle does and the next command. It is nil if there is nothing to leave out.
	Short *Explanation `json:"-"`
}
