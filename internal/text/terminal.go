package text

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Escape returns s in a form that cannot control a terminal. Control characters other than newline and tab, and
// characters that reorder text, become \uXXXX. Bytes that are not UTF-8 become \xXX. CRLF becomes a newline.
//
// Inside a JSON string or a double-quoted YAML string, \uXXXX stands for the same character, so both keep their values.
func Escape(s string) string { return string(escape([]byte(s))) }

func escape(in []byte) []byte {
	out := make([]byte, 0, len(in))
	for len(in) > 0 {
		r, size := utf8.DecodeRune(in)
		switch {
		case r == '\n', r == '\t':
			out = append(out, in[0])
		case bytes.HasPrefix(in, []byte("\r\n")):
		case r == utf8.RuneError && size == 1:
			out = fmt.Appendf(out, `\x%02x`, in[0])
		case unicode.IsControl(r), r > unicode.MaxLatin1 && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp):
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = append(out, in[:size]...)
		}
		in = in[size:]
	}
	return out
}

// Writer applies Escape to everything that it writes. It is safe for concurrent use.
type Writer struct {
	to io.Writer

	mu sync.Mutex
	// partial is the start of a character whose remaining bytes the next write may have.
	partial []byte
}

// NewWriter returns a Writer that writes to w.
func NewWriter(w io.Writer) *Writer { return &Writer{to: w} }

// Write escapes p and writes it with one call. It keeps an incomplete last character until the next Write or Flush.
func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := p
	if len(w.partial) > 0 {
		w.partial = append(w.partial, p...)
		all = w.partial
	}
	end := len(all)
	for i := max(len(all)-utf8.UTFMax+1, 0); i < end; i++ {
		if !utf8.FullRune(all[i:]) {
			end = i
		}
	}
	w.partial = bytes.Clone(all[end:])
	if _, err := w.to.Write(escape(all[:end])); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Flush writes the bytes of an incomplete last character.
func (w *Writer) Flush() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.partial) == 0 {
		return nil
	}
	_, err := w.to.Write(escape(w.partial))
	w.partial = nil
	return err
}

// Unescaped returns the writer below w if w is a Writer, and otherwise w. Use it for binary data and for the program's
// own control sequences.
func Unescaped(w io.Writer) io.Writer {
	if escaping, ok := w.(*Writer); ok {
		return Unescaped(escaping.to)
	}
	return w
}
