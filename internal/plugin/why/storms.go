package why

// actStorm offers the advice for a storm. The silence needs the Hosts of all nodes, which only status reads.
func (e *explainer) actStorm() {
	e.act("Find the common cause, such as an update", e.hints.Plugin("hosts", "--by", "reason"))
	e.act("If the storm is a false alarm, see how to silence it", e.hints.Plugin("status"))
}

func (e *explainer) actIncident() {
	e.act("Find the common cause; the nodes return by themselves when the fault ends", e.hints.Plugin("hosts", "--by", "reason"))
}
