package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/fleet"
)

// The clients that write.
const (
	byController = "controller"
	byAgent      = "agent"
	byKubelet    = "kubelet"
	byManager    = "kube-controller-manager"
)

// writeCount is how often a client performed an operation.
type writeCount struct {
	client, operation string
	count             int
}

// rolloutWrites returns the successful writes, excluding Lease renewals, which also happen without a rollout.
func rolloutWrites(requests controlplane.Requests) controlplane.Requests {
	return requests.Writes().Where(func(r controlplane.Request) bool { return r.Resource != "leases" && r.Code < 300 })
}

// clientOf returns the client that made a request, or "" for the benchmark's own requests.
func clientOf(r controlplane.Request) string {
	switch {
	case r.User == ground.User:
		return byController
	case strings.HasPrefix(r.UserAgent, fleet.KubeletAgent):
		return byKubelet
	case strings.HasPrefix(r.UserAgent, fleet.UserAgent):
		return byAgent
	case r.User == "system:kube-controller-manager", strings.HasPrefix(r.User, "system:serviceaccount:kube-system:"):
		return byManager
	}
	return ""
}

// writes counts writes by client and operation.
func writes(requests controlplane.Requests) []writeCount {
	counts := map[writeCount]int{}
	for _, r := range rolloutWrites(requests) {
		if by := clientOf(r); by != "" {
			counts[writeCount{client: by, operation: r.What()}]++
		}
	}
	var all []writeCount
	for key, count := range counts {
		key.count = count
		all = append(all, key)
	}
	slices.SortFunc(all, func(a, b writeCount) int {
		return cmp.Or(cmp.Compare(a.client, b.client), cmp.Compare(a.operation, b.operation))
	})
	return all
}

// writesByNode groups Fettle's writes by node, including events.
func writesByNode(requests controlplane.Requests) map[string]controlplane.Requests {
	all := map[string]controlplane.Requests{}
	for _, r := range rolloutWrites(requests) {
		if by := clientOf(r); by != byController && by != byAgent {
			continue
		}
		switch r.Resource {
		case "nodes", "hosts", "hostworks":
			all[r.Name] = append(all[r.Name], r)
		case "events":
			regarding, _, _ := strings.Cut(r.Name, ".")
			all[regarding] = append(all[regarding], r)
		}
	}
	return all
}

// fettleWrites returns the total number of writes by the controller and the agents.
func fettleWrites(all []writeCount) (count int) {
	for _, w := range all {
		if w.client == byController || w.client == byAgent {
			count += w.count
		}
	}
	return count
}

// perNode returns the median and the maximum number of writes per node.
func perNode(requests controlplane.Requests, name func(i int) string, nodes int) (median, most int) {
	writes := writesByNode(requests)
	var all []int
	for i := range nodes {
		all = append(all, len(writes[name(i)]))
	}
	slices.Sort(all)
	return all[nodes/2], all[nodes-1]
}

// timedRequests counts the requests of all clients before the last uncordon, except those for Leases. The bare loop moves all
// nodes in step, so the last two writes of most nodes come later.
func (r result) timedRequests() int {
	return len(r.requests.Where(func(q controlplane.Request) bool { return q.Resource != "leases" && q.At.Before(r.lastUncordon) }))
}
