package text

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

var escapes = map[string]string{
	"plain\ttext ä → 日本語 🙂\n":  "plain\ttext ä → 日本語 🙂\n",
	"\x1b]0;title\a\x1b[2J":    `\u001b]0;title\u0007\u001b[2J`,
	"ok\rfailed\b\x00\x7f":     `ok\u000dfailed\u0008\u0000\u007f`,
	"windows\r\n":              "windows\n",
	"\u009b31m \x9b31m":        `\u009b31m \x9b31m`,
	"\u202egpj.sh\u2066\u2028": `\u202egpj.sh\u2066\u2028`,
	"cut \xe2\x80":             `cut \xe2\x80`,
}

func TestEscape(t *testing.T) {
	for in, want := range escapes {
		if got := Escape(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

// The output has no control characters wherever the writes are split, and JSON keeps its value.
func FuzzWriter(f *testing.F) {
	for in := range escapes {
		f.Add(in, uint8(0))
		f.Add(in, uint8(1))
	}
	f.Fuzz(func(t *testing.T, in string, size uint8) {
		write := func(content []byte) string {
			var out strings.Builder
			w := NewWriter(&out)
			for rest := bytes.NewBuffer(content); rest.Len() > 0; {
				part := rest.Next(int(size) + 1)
				if n, err := w.Write(part); n != len(part) || err != nil {
					t.Fatalf("wrote %d of %d bytes: %v", n, len(part), err)
				}
			}
			if err := w.Flush(); err != nil {
				t.Fatal(err)
			}
			return out.String()
		}
		got := write([]byte(in))
		if !utf8.ValidString(got) || strings.ContainsFunc(got, func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }) {
			t.Errorf("%q has control characters", got)
		}
		if !strings.Contains(in, "\r\n") && got != Escape(in) {
			t.Errorf("got %q, want %q", got, Escape(in))
		}
		encoded, _ := json.Marshal(in)
		var decoded string
		if err := json.Unmarshal([]byte(write(encoded)), &decoded); err != nil || decoded != string([]rune(in)) {
			t.Errorf("%q became %q: %v", in, decoded, err)
		}
	})
}

func TestToUTF8(t *testing.T) {
	for in, want := range map[string]string{
		"": "", "a": "a", "\ufeffä": "ä", "\xff\xfea\x00\xe4\x00": "aä", "\xfe\xff\x00a\x00\xe4": "aä", "Latin-1 \xe4": "Latin-1 \xe4",
	} {
		if got := string(ToUTF8([]byte(in))); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}
