package history

import (
	"fmt"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/capacity"
)

// Day is the time out of service on one date, by cause.
type Day struct {
	// Date is in UTC, such as 2026-03-01.
	Date                string                   `json:"date"`
	OutOfServiceSeconds map[capacity.Cause]int64 `json:"outOfServiceSeconds"`
	GPUSeconds          map[capacity.Cause]int64 `json:"gpuSeconds"`
}

// Hours formats seconds as hours. The terminal and the web view show the same digits.
func Hours(seconds int64) string {
	switch hours := float64(seconds) / 3600; {
	case seconds == 0:
		return "0"
	case hours < 0.01:
		return "<0.01"
	case hours < 1:
		return fmt.Sprintf("%.2f", hours)
	case hours < 100:
		return fmt.Sprintf("%.1f", hours)
	default:
		return fmt.Sprintf("%.0f", hours)
	}
}

const secondsPerDay = 24 * 60 * 60

// days divides the time of the episodes at midnight. It starts before from if they do.
func days(episodes []episode, from, until time.Time) []Day {
	first := from.Unix() / secondsPerDay
	for i := range episodes {
		for _, s := range episodes[i].shares {
			first = min(first, s.from/secondsPerDay)
		}
	}
	all := []Day{}
	for day := first; day <= until.Unix()/secondsPerDay; day++ {
		date := time.Unix(day*secondsPerDay, 0).UTC().Format(time.DateOnly)
		all = append(all, Day{date, map[capacity.Cause]int64{}, map[capacity.Cause]int64{}})
	}
	for i := range episodes {
		e := &episodes[i]
		for _, s := range e.shares {
			for day := s.from / secondsPerDay; day*secondsPerDay < s.to; day++ {
				seconds := min(s.to, (day+1)*secondsPerDay) - max(s.from, day*secondsPerDay)
				all[day-first].OutOfServiceSeconds[e.Cause] += seconds
				all[day-first].GPUSeconds[e.Cause] += seconds * int64(e.gpus)
			}
		}
	}
	return all
}
