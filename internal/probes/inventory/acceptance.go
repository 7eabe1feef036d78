package inventory

// Acceptance identifies the last run of nodeagent inventory accept on this host. It returns "" if there was none.
func (s *Store) Acceptance() string {
	if s == nil {
		return ""
	}
	s.mu.Lock()
	reader := Store{dir: s.dir, seen: record{owner: s.seen.owner}} // checks must not wait for this read
	s.mu.Unlock()
	if accepted, ok := reader.read(acceptedFile); ok {
		return accepted.Acceptance
	}
	return ""
}
