package ui

import (
	"fmt"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/browser"
)

// freeze makes the server write nothing, as a stopped process does: its streams wait for the successor of an expired snapshot.
func (web *site) freeze() {
	latest, _ := web.snapshots.latest()
	expired := *latest
	expired.expires = time.Unix(1, 0)
	web.snapshots.publish(&expired)
}

// stopClock stops the page's clock. The result moves it forward, and returns the state that the page shows after its next check.
func stopClock(p *browser.Page) (advance func(time.Duration) string) {
	browser.Eval[bool](p, `window.now = Date.now(), Date.now = () => now, true`)
	return func(d time.Duration) string {
		return browser.Eval[string](p, fmt.Sprintf(`now += %d, dispatchEvent(new Event('beforeprint')), dispatchEvent(new Event('afterprint')), connection.textContent`, d.Milliseconds()))
	}
}

func TestNewStreamDoesNotKeepAFrozenPageLive(t *testing.T) {
	const (
		regroup = `group.value = '', group.dispatchEvent(new Event('change')), true`
		paste   = `new Promise((resolve) => { addEventListener('popstate', () => resolve(true)); location.hash += '&token=` + testToken + `'; })`
	)
	for name, test := range map[string]struct{ fragment, action string }{
		"another group":              {"text=gpu", regroup},
		"the link again":             {"text=gpu", paste},
		"the link again on a ticket": {"view=tickets&node=gpu-0000", paste},
	} {
		t.Run(name, func(t *testing.T) {
			s := threeWeeks(1)
			web := serve(t, s)
			p := browser.Open(t, web.link()+"&"+test.fragment)
			p.AwaitText("#repairs, #sheet", "es, safe to switch off")
			advance := stopClock(p)
			web.freeze()
			settle(p) // a line can be on its way

			equal(t, "the state after 7 seconds", advance(7*time.Second), "Live")
			browser.Eval[bool](p, test.action)
			equal(t, "the state after 14 seconds", advance(7*time.Second), "Disconnected")
			equal(t, "answers that are still shown", p.Text(".while-live, .power.yes"), "")
			browser.Eval[bool](p, test.action)
			equal(t, "the state after another attempt", advance(time.Second), "Disconnected")

			web.show(s)
			p.AwaitText("#connection", "Live")
		})
	}
}
