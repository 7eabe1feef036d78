package credential

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/test/property"
)

var issued = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// claimsValidFor returns the claims of a token with lifetime d.
func claimsValidFor(d time.Duration) Claims {
	return Claims{
		Namespace: "fettle-system", ServiceAccount: "nodeagent", ServiceAccountUID: "s", Node: "n", NodeUID: "u",
		IssuedAt: issued, Expires: issued.Add(d),
	}
}

func TestNextRenewal(t *testing.T) {
	for _, tc := range []struct {
		name   string
		life   time.Duration
		age    time.Duration // age when first seen, by the local clock
		spread float64
		want   time.Duration // delay after it is first seen
	}{
		{"new token is renewed at 80% of its lifetime", 10 * time.Hour, 0, 0, 8 * time.Hour},
		{"jitter renews up to 10% earlier", 10 * time.Hour, 0, 0.5, 7*time.Hour + 30*time.Minute},
		{"existing age counts towards the delay", 10 * time.Hour, 5 * time.Hour, 0, 3 * time.Hour},
		{"due token is renewed immediately", 10 * time.Hour, 9 * time.Hour, 0, 0},
		{"expired token is renewed immediately", 10 * time.Hour, 1000 * time.Hour, 0, 0},
		{"token issued in the future counts as new", 10 * time.Hour, -300 * time.Hour, 0, 8 * time.Hour},
	} {
		t.Run(tc.name, func(t *testing.T) {
			now := issued.Add(tc.age)
			if got := NextRenewal(now, claimsValidFor(tc.life), tc.spread).Sub(now); got != tc.want {
				t.Errorf("got delay %s, want %s", got, tc.want)
			}
		})
	}
}

func TestRenewalIsNeitherTooEarlyNorTooLate(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		lifetime := time.Duration(rapid.Int64Range(int64(minLifetime), int64(400*24*time.Hour)).Draw(r, "life"))
		age := time.Duration(rapid.Int64Range(0, int64(lifetime)-1).Draw(r, "age"))
		jitter := rapid.Float64Range(0, 0.999).Draw(r, "spread")
		now := issued.Add(age)
		next := NextRenewal(now, claimsValidFor(lifetime), jitter)
		switch {
		case next.Before(now):
			r.Fatalf("renewal time is %s in the past", now.Sub(next))
		case next.After(now) && next.Sub(issued) < lifetime*69/100:
			r.Fatalf("renewed too early: at age %s of %s", next.Sub(issued), lifetime)
		case next.After(now) && issued.Add(lifetime).Sub(next) < lifetime*19/100:
			r.Fatalf("renewed too late: %s before expiry, lifetime %s", issued.Add(lifetime).Sub(next), lifetime)
		}
	})
}

func TestReached(t *testing.T) {
	start := time.Now()
	for _, tc := range []struct {
		name string
		now  time.Time
		want bool
	}{
		{"before", start, false},
		{"after", start.Add(2 * time.Hour), true},
		{"after a suspend only the wall clock has advanced", start.Round(0).Add(2 * time.Hour), true},
	} {
		if got := reached(tc.now, start.Add(time.Hour)); got != tc.want {
			t.Errorf("%s: got %v", tc.name, got)
		}
	}
}

func TestBackoff(t *testing.T) {
	for failures, want := range map[int]time.Duration{1: 10 * time.Second, 2: 20 * time.Second, 4: 80 * time.Second, 7: maxBackoff, 1 << 30: maxBackoff} {
		if got := retryDelay(failures, 0); got != want {
			t.Errorf("after %d failures: got %s, want %s", failures, got, want)
		}
		if got := retryDelay(failures, 0.999); got < want*3/4 || got >= want {
			t.Errorf("after %d failures with jitter: got %s, want up to 25%% less than %s", failures, got, want)
		}
	}
}

func TestPreferDelivered(t *testing.T) {
	claims := func(change func(*Claims)) Claims {
		c := claimsValidFor(24 * time.Hour)
		change(&c)
		return c
	}
	later := func(c *Claims) { c.IssuedAt, c.Expires = c.IssuedAt.Add(20*time.Hour), c.Expires.Add(20*time.Hour) }
	for _, tc := range []struct {
		name               string
		delivered, renewed Claims
		want               bool
	}{
		{"renewed token is newer", claims(func(*Claims) {}), claims(later), false},
		{"tokens are equal", claims(later), claims(later), false},
		{"delivered token is newer with a shorter lifetime", claims(func(c *Claims) { later(c); c.IssuedAt = c.IssuedAt.Add(time.Hour) }), claims(later), true},
		{"delivered token expires later", claims(func(c *Claims) { c.Expires = c.Expires.Add(21 * time.Hour) }), claims(later), true},
		{"Node was recreated", claims(func(c *Claims) { c.NodeUID = "v" }), claims(later), true},
		{"different node", claims(func(c *Claims) { c.Node = "m" }), claims(later), true},
		{"different ServiceAccount", claims(func(c *Claims) { c.ServiceAccount = "other" }), claims(later), true},
		{"ServiceAccount was recreated", claims(func(c *Claims) { c.ServiceAccountUID = "t" }), claims(later), true},
	} {
		if got := preferDelivered(tc.delivered, tc.renewed); got != tc.want {
			t.Errorf("%s: got %v", tc.name, got)
		}
	}
}

func TestRequestClampsLifetime(t *testing.T) {
	for lifetime, want := range map[time.Duration]int64{time.Minute: 600, 24 * time.Hour: 86400, 365 * 24 * time.Hour: 2592000} {
		got := request(claimsValidFor(lifetime)).Spec
		if *got.ExpirationSeconds != want {
			t.Errorf("lifetime %s: requested %d s, want %d", lifetime, *got.ExpirationSeconds, want)
		}
		if b := got.BoundObjectRef; b.Kind != "Node" || b.Name != "n" || b.UID != "u" || len(got.Audiences) != 0 {
			t.Errorf("unexpected request %+v", got)
		}
	}
}

// jwt returns a token with the given payload and a dummy signature.
func jwt(payload string) string {
	return "e30." + base64.RawURLEncoding.EncodeToString([]byte(payload)) + ".c2ln"
}

const (
	nodeBound = `{"iat":1772366400,"exp":1772452800,"kubernetes.io":{"namespace":"fettle-system","serviceaccount":{"name":"nodeagent","uid":"s"},"node":{"name":"n","uid":"u"}}}`
	podBound  = `{"iat":1772366400,"exp":1772452800,"kubernetes.io":{"namespace":"fettle-system","serviceaccount":{"name":"nodeagent","uid":"s"},"node":{"name":"n","uid":"u"},"pod":{"name":"p","uid":"q"}}}`
)

func TestReadClaims(t *testing.T) {
	for _, tc := range []struct {
		name, token string
		fails       string // expected parse error
		why         string // expected reason why it is not renewable; empty if it is
	}{
		{name: "bound to a Node", token: jwt(nodeBound)},
		{name: "bound to a pod", token: jwt(podBound), why: "the kubelet renews it"},
		{name: "not bound", token: jwt(strings.Replace(nodeBound, `,"node":{"name":"n","uid":"u"}`, "", 1)), why: "not bound to a Node"},
		{name: "no expiry", token: jwt(strings.Replace(nodeBound, `"exp":1772452800,`, "", 1)), why: "never expires"},
		{name: "expired before it was issued", token: jwt(strings.Replace(nodeBound, `"exp":17`, `"exp":16`, 1)), why: "before it was issued"},
		{name: "expiry out of range", token: jwt(strings.Replace(nodeBound, `"exp":1772452800`, `"exp":1e300`, 1)), why: "never expires"},
		{name: "a bootstrap token", token: "abcdef.0123456789abcdef", fails: "not a JSON Web Token"},
		{name: "not base64", token: "e30.?.c2ln", fails: "not base64"},
		{name: "not JSON", token: jwt("secret"), fails: "not JSON"},
		{name: "token from another issuer", token: jwt(`{"iss":"https://accounts.example.com","exp":1772452800}`), fails: "not a ServiceAccount token"},
		{name: "nothing", fails: "not a JSON Web Token"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, err := ReadClaims(tc.token)
			if tc.fails != "" {
				if err == nil || !strings.Contains(err.Error(), tc.fails) || strings.Contains(err.Error(), "secret") {
					t.Fatalf("got %v, want an error with %q", err, tc.fails)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			switch err := got.checkRenewable(); {
			case tc.why == "" && (err != nil || got.IssuedAt.Unix() != 1772366400 || got.lifetime() != 24*time.Hour || got.Node != "n"):
				t.Errorf("got %+v, %v", got, err)
			case tc.why != "" && (err == nil || !strings.Contains(err.Error(), tc.why)):
				t.Errorf("got %v, want %q", err, tc.why)
			}
		})
	}
}

func FuzzReadClaims(f *testing.F) {
	for _, text := range []string{nodeBound, podBound, "{}", `{"exp":-1}`} {
		f.Add(jwt(text))
	}
	f.Fuzz(func(t *testing.T, text string) {
		if c, err := ReadClaims(text); err == nil && c.checkRenewable() == nil && NextRenewal(issued, c, 0).Before(issued) {
			t.Errorf("%q: renewal time is in the past", text)
		}
	})
}
