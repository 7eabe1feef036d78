package fleet

import "github.com/fettle-dev/fettle/internal/reasons"

// adviceIn returns what to do about a reason, or "" if the table does not have it.
func adviceIn(table reasons.Table, reason string) string {
	return reasons.Plain(table.Find(reason).Action)
}
