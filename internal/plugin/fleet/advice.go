package fleet

import (
	_ "embed" // for checkAdvice
	"strings"

	"github.com/fettle-dev/fettle/internal/reasons"
)

// checkAdvice has a line with the kind, the reason and the advice for each reason of the built-in checks. `make generate`
// writes it, because the checks themselves build only for Linux.
//
//go:embed advice.tsv
var checkAdvice string

// adviceForCheck returns what to do about a reason of a check, or "". A check can have another name than its kind.
func adviceForCheck(check, reason string) (advice string) {
	for line := range strings.Lines(checkAdvice) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		if len(fields) == 3 && fields[1] == reason && (fields[0] == check || advice == "") {
			advice = fields[2]
		}
	}
	return reasons.Plain(advice)
}

// adviceIn returns what to do about a reason, or "" if the table does not have it.
func adviceIn(table reasons.Table, reason string) string {
	return reasons.Plain(table.Find(reason).Action)
}
