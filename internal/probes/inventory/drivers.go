package inventory

import "slices"

// HasRun reports whether a DRA driver has ever run on the host. runs is true if there is a sign of it now.
func (s *Store) HasRun(driver string, runs bool) bool {
	if s == nil {
		return runs
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	known := slices.Contains(s.seen.Drivers, driver)
	if runs && !known {
		s.seen.Drivers = append(s.seen.Drivers, driver)
		s.save()
	}
	return runs || known
}
