package gpu

import "time"

// streaks holds the time since which each part has shown a symptom in every run.
type streaks map[string]time.Time

// next returns the streaks after a run in which exactly these parts showed the symptom.
func (s streaks) next(parts []string, now time.Time) streaks {
	next := streaks{}
	for _, part := range parts {
		since, continues := s[part]
		if !continues {
			since = now
		}
		next[part] = since
	}
	return next
}

// lasting returns the parts that have shown the symptom for at least span, in no particular order.
func (s streaks) lasting(span time.Duration, now time.Time) (parts []string) {
	for part, since := range s {
		if now.Sub(since) >= span {
			parts = append(parts, part)
		}
	}
	return parts
}
