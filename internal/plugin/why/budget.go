package why

func (e *explainer) actOnBudget() {
	e.act("See which nodes spend the budget of each pool; those that their own fault has closed do not", e.hints.Plugin("status"))
}

func (e *explainer) actFindUnavailable() {
	e.act("Find the nodes that are silent or unavailable", e.hints.Plugin("hosts", "--by", "reason"))
}
