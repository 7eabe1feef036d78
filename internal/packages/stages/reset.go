package stages

// ResetUnfinished returns the host with every running or failing stage back at its start, and with no failures counted.
// Complete stages stay complete. Packages that still need an interrupt get a new one.
func ResetUnfinished(host Host) Host {
	next := host.clone()
	next.Interruption = nil
	for i, r := range next.Records {
		if r.State != Complete {
			next.Records[i] = r.restart(r.Stage)
		}
	}
	return next
}

// Reapply returns the host with the matching versions back at apply, so that all their steps and their interrupt run
// again. An uninstall continues instead. The result must be reconciled, which cancels an interrupt in progress.
func Reapply(host Host, match func(Record) bool) Host {
	next := host.clone()
	for i, r := range next.Records {
		if !r.uninstalling() && match(r) {
			r = r.restart(Apply)
			r.Fresh, r.InterruptPending = true, true // InterruptPending has no effect on a package without an interrupt
			next.Records[i] = r
		}
	}
	return next
}
