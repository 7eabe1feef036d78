package gpu

// podHistory describes a RoCE port whose interface moves into pods, while its RDMA device stays on the host. Each move takes
// the interface down, and a pod need not turn it on.
type podHistory struct {
	// Used is true if a pod has had the interface in this boot.
	Used bool `json:"used,omitempty"`
	// Active is true if the interface is in a pod, and the port has been active there.
	Active bool `json:"active,omitempty"`
	// Lost is true if the port was then dropped there. It lasts until the port is up, because a pod may return the interface
	// turned off.
	Lost bool `json:"lost,omitempty"`

	// mayBeMoving is true if a pod had the interface in this run or the one before. A card may drop its link for a move.
	mayBeMoving bool
}

func (h *podHistory) observe(p *port) {
	h.mayBeMoving = h.Active || p.InPod
	h.Used = h.Used || p.InPod
	h.Active = p.InPod && (p.up || h.Active)
	switch {
	case p.up || p.absent:
		h.Lost = false
	case h.Active && p.dropped:
		h.Lost = true
	}
}

func wasLostInPod(p *port) bool { return hasBeenUp(p) && p.state.Pods.Lost }
