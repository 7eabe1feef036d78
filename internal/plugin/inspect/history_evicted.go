package inspect

import (
	"fmt"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func printEvictedPods(s *session.Session, history []fleet.Maintenance) {
	table := session.NewColumns("EVICTED-POD", "MAINTENANCE")
	total := 0
	for i := range history {
		m := &history[i]
		count := int(m.EvictedPods.Count)
		total += count
		for _, name := range m.EvictedPods.Names {
			table.Add(name, m.Name)
		}
		if more := count - len(m.EvictedPods.Names); more > 0 {
			table.Add(fmt.Sprintf("and %d more", more), m.Name)
		}
	}
	if total > 0 {
		fmt.Fprintln(s.Out)
		s.FitColumns(table)
	}
}
