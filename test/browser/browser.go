// Package browser drives headless Chromium in tests. The browser can reach only 127.0.0.1.
//
// A test fails if its page throws an exception, violates its Content-Security-Policy, or requests anything from another origin.
package browser

import (
	"context"
	"encoding/json"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// patience only ends a test that would wait forever.
const patience = 2 * time.Minute

// Page is the only tab of a browser with a new profile.
type Page struct {
	t   *testing.T
	ctx context.Context
}

// Open starts a browser, which lasts until the test ends, and loads the address.
func Open(t *testing.T, address string) *Page {
	t.Helper()
	tier.Integration(t)
	binary, err := exec.LookPath("chromium-headless-shell")
	if err != nil {
		t.Fatalf("%v; install it with: make prepare", err)
	}
	// The defaults turn off background networking, and for root also the sandbox, with which Chromium does not run as root.
	allocator, stop := chromedp.NewExecAllocator(context.Background(), slices.Concat(chromedp.DefaultExecAllocatorOptions[:], []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(binary), chromedp.DisableGPU, chromedp.StartTimeout(patience), chromedp.WindowSize(1600, 1000),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-quic", true), chromedp.Flag("disable-lcd-text", true),
		chromedp.Flag("font-render-hinting", "none"), chromedp.Env("DBUS_SYSTEM_BUS_ADDRESS=disabled:", "DBUS_SESSION_BUS_ADDRESS=disabled:"),
	})...)
	t.Cleanup(stop)
	ctx, closeTab := chromedp.NewContext(allocator)
	t.Cleanup(closeTab)
	p := &Page{t: t, ctx: ctx}
	parsed, err := url.Parse(address)
	must.NoError(p.t, err)
	p.failOnFaults("http://" + parsed.Host + "/")
	p.emulateFocus(true)
	p.Do(chromedp.Navigate(address))
	return p
}

func (p *Page) failOnFaults(origin string) {
	var mu sync.Mutex
	var faults []string
	must.NoError(p.t, chromedp.Listen(p.ctx, func(event any) {
		mu.Lock()
		defer mu.Unlock()
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			details, _ := json.Marshal(e.ExceptionDetails) // it was decoded from JSON
			faults = append(faults, string(details))
		case *log.EventEntryAdded:
			if e.Entry.Source == log.EntrySourceSecurity {
				faults = append(faults, e.Entry.Text)
			}
		case *network.EventRequestWillBeSent:
			if !strings.HasPrefix(e.Request.URL, origin) {
				faults = append(faults, "request to another origin: "+e.Request.URL)
			}
		}
	}))
	p.t.Cleanup(func() {
		mu.Lock()
		defer mu.Unlock()
		for _, fault := range faults {
			p.t.Error("in the page:", fault)
		}
	})
}

func run[T any](p *Page, action chromedp.Action[T]) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	value, err := chromedp.Run(ctx, action)
	must.NoError(p.t, err)
	return value
}

// Do runs actions of chromedp.
func (p *Page) Do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	run(p, chromedp.Steps(actions...))
}

// Press types the keys. Package kb of chromedp has those without a character.
func (p *Page) Press(keys ...string) {
	p.t.Helper()
	for _, key := range strings.Join(keys, "") {
		// chromedp.KeyEvent sends the character separately, so a page could not suppress it as it can with a real keyboard.
		events := kb.Encode(key)
		if len(events) == 3 {
			events[0].Text = events[1].Text
			events = slices.Delete(events, 1, 2)
		}
		for _, event := range events {
			_, err := chromedp.Call(p.ctx, input.DispatchKeyEvent, *event)
			must.NoError(p.t, err)
		}
	}
}

// Eval returns the value of a JavaScript expression. It waits for a promise.
func Eval[T any](p *Page, expression string) T {
	p.t.Helper()
	return run(p, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// quote returns a JavaScript string.
func quote(text string) string {
	quoted, _ := json.Marshal(text) // a string always has an encoding
	return string(quoted)
}

// Count returns the number of elements that match a CSS selector.
func (p *Page) Count(selector string) int {
	p.t.Helper()
	return Eval[int](p, "document.querySelectorAll("+quote(selector)+").length")
}

// Text returns the text of the visible elements that match a CSS selector, each on its own line.
func (p *Page) Text(selector string) string {
	p.t.Helper()
	return Eval[string](p, "[...document.querySelectorAll("+quote(selector)+")].filter((e) => e.checkVisibility()).map((e) => e.textContent).join('\\n')")
}

// AwaitCount waits until that many elements match a CSS selector.
func (p *Page) AwaitCount(selector string, want int) {
	p.t.Helper()
	for start := time.Now(); p.Count(selector) != want; time.Sleep(await.Interval(start)) {
		if time.Since(start) > patience {
			p.t.Fatalf("%d elements match %s, want %d", p.Count(selector), selector, want)
		}
	}
}

// AwaitText waits until the Text of a selector contains all the texts.
func (p *Page) AwaitText(selector string, texts ...string) {
	p.t.Helper()
	for start := time.Now(); ; time.Sleep(await.Interval(start)) {
		got := p.Text(selector)
		missing := slices.IndexFunc(texts, func(text string) bool { return !strings.Contains(got, text) })
		if missing < 0 {
			return
		}
		if time.Since(start) > patience {
			p.t.Fatalf("no %q in %s:\n%s", texts[missing], selector, got)
		}
	}
}

// Hide puts the page in the background, as a change to another tab does.
func (p *Page) Hide() {
	p.t.Helper()
	p.emulateFocus(false)
	for _, state := range []page.SetWebLifecycleStateState{"frozen", "active"} { // the page stays hidden
		_, err := chromedp.Call(p.ctx, page.SetWebLifecycleState, page.SetWebLifecycleStateParams{State: state})
		must.NoError(p.t, err)
	}
}

// Show brings the page back after Hide.
func (p *Page) Show() { p.emulateFocus(true) }

func (p *Page) emulateFocus(enabled bool) {
	_, err := chromedp.Call(p.ctx, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: enabled})
	must.NoError(p.t, err)
}

// Prefer sets a media feature, such as prefers-color-scheme, and resets the others.
func (p *Page) Prefer(feature, value string) {
	p.t.Helper()
	_, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: feature, Value: value}}})
	must.NoError(p.t, err)
}

// AllowClipboard lets the page write the clipboard, as other browsers do after a key press, and lets the test read it.
func (p *Page) AllowClipboard() {
	p.t.Helper()
	for _, name := range []string{"clipboard-read", "clipboard-write"} {
		_, err := chromedp.CallBrowser(p.ctx, cdpbrowser.SetPermission, cdpbrowser.SetPermissionParams{
			Permission: &cdpbrowser.PermissionDescriptor{Name: name}, Setting: cdpbrowser.PermissionSettingGranted,
		})
		must.NoError(p.t, err)
	}
}

// Screenshot returns the window as a PNG.
func (p *Page) Screenshot() []byte {
	p.t.Helper()
	return run(p, chromedp.CaptureScreenshot())
}

// PDF prints the page on paper of a size in inches, without backgrounds.
func (p *Page) PDF(width, height float64) []byte {
	p.t.Helper()
	printed, err := chromedp.Call(p.ctx, page.PrintToPDF, page.PrintToPDFParams{PaperWidth: width, PaperHeight: height})
	must.NoError(p.t, err)
	return printed.Data
}
