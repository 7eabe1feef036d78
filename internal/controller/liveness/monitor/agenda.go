package monitor

import (
	"container/heap"
	"time"
)

// agenda selects the agents that the next evaluation must visit: those with an event, those that are late, and those whose rest has
// ended.
type agenda struct {
	due     map[*agent]struct{}
	resting restHeap
}

// wake makes an agent due.
func (g *agenda) wake(a *agent) {
	g.remove(a)
	g.due[a] = struct{}{}
}

// rest leaves a due agent out until a time.
func (g *agenda) rest(a *agent, until time.Time) {
	delete(g.due, a)
	a.restsUntil = until
	heap.Push(&g.resting, a)
}

func (g *agenda) remove(a *agent) {
	delete(g.due, a)
	if !a.restsUntil.IsZero() {
		heap.Remove(&g.resting, a.restIndex)
		a.restsUntil = time.Time{}
	}
}

// dueAt returns the due agents. The caller may call rest while it iterates over them.
func (g *agenda) dueAt(now time.Time) map[*agent]struct{} {
	for len(g.resting) > 0 && !g.resting[0].restsUntil.After(now) {
		g.wake(g.resting[0])
	}
	return g.due
}

// restHeap implements heap.Interface, with the earliest end of a rest first.
type restHeap []*agent

func (h *restHeap) Len() int { return len(*h) }

func (h *restHeap) Less(i, j int) bool { return (*h)[i].restsUntil.Before((*h)[j].restsUntil) }

func (h *restHeap) Swap(i, j int) {
	all := *h
	all[i], all[j] = all[j], all[i]
	all[i].restIndex = i
	all[j].restIndex = j
}

func (h *restHeap) Push(item any) {
	a := item.(*agent)
	a.restIndex = len(*h)
	*h = append(*h, a)
}

func (h *restHeap) Pop() any {
	last := len(*h) - 1
	a := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return a
}
