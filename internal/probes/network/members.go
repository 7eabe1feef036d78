package network

import (
	"maps"
	"slices"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
)

const membersBaseline = "interfaces/members"

// bondMembers has the bond of each member that the agent has seen working, in any boot. Any other may never have had a cable.
type bondMembers map[string]string

// loadMembers saves the members of the previous boot for this one, because the agent may not reach its first run.
func loadMembers(store *baselines.Store) (members bondMembers) {
	if store.Load(membersBaseline, &members); members != nil {
		return members
	}
	if store.LoadPreviousBoot(membersBaseline, &members); members != nil {
		store.Save(membersBaseline, members)
	}
	return members
}

// update adds the working members of the required bonds. It drops one that was taken out of its bond, or that another has replaced.
func (known bondMembers) update(links []link, isRequired func(name string) bool) bondMembers {
	next := bondMembers{}
	for name, bond := range known {
		member, exists := linkNamed(links, name)
		_, bondExists := linkNamed(links, bond)
		isBonded := exists && nameOf(links, member.master) == bond
		if !bondExists || isBonded || !exists && known.isShort(links, bond) {
			next[name] = bond
		}
	}
	for _, top := range links {
		if !isRequired(top.name) {
			continue
		}
		for _, l := range lowerLinks(links, top) {
			if bond, _ := linkNamed(links, nameOf(links, l.master)); bond.kind == "bond" && !l.memberDown {
				next[l.name] = bond.name
			}
		}
	}
	return next
}

// isShort reports whether a bond exists, and has fewer members than have worked.
func (known bondMembers) isShort(links []link, bond string) bool {
	master, exists := linkNamed(links, bond)
	missing := 0
	for _, other := range known {
		if other == bond {
			missing++
		}
	}
	for _, l := range links {
		if l.master == master.index {
			missing--
		}
	}
	return exists && missing > 0
}

// addMissing adds the members that no longer exist, as after a reboot without their card.
func (known bondMembers) addMissing(faults []fault, links []link) []fault {
	for _, name := range slices.Sorted(maps.Keys(known)) {
		_, exists := linkNamed(links, name)
		isReported := slices.ContainsFunc(faults, func(f fault) bool { return f.subject == name })
		if !exists && !isReported && known.isShort(links, known[name]) {
			faults = append(faults, fault{BondDegraded, name, known[name] + ": member " + name + " no longer exists"})
		}
	}
	return faults
}

// grade splits the result about members, so that only those that have worked need a visit.
func (known bondMembers) grade(r health.Result) health.Result {
	var all []health.Result
	for _, one := range r.All() {
		if one.Reason != BondDegraded {
			all = append(all, one)
			continue
		}
		byWorked := map[bool][]string{}
		for _, name := range one.Subjects.List() {
			worked := known[name] != ""
			byWorked[worked] = append(byWorked[worked], name)
		}
		for _, worked := range []bool{true, false} {
			if one.NoVisit = !worked; len(byWorked[worked]) > 0 {
				all = append(all, one.About(byWorked[worked]...))
			}
		}
	}
	return health.First(all...)
}

func linkNamed(links []link, name string) (_ link, exists bool) {
	if at := slices.IndexFunc(links, func(l link) bool { return l.name == name }); at >= 0 {
		return links[at], true
	}
	return link{}, false
}
