package agent

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"unicode"

	"github.com/coreos/go-systemd/v22/journal"
	slogjournal "github.com/systemd/slog-journal"
	"k8s.io/klog/v2"

	"github.com/fettle-dev/fettle/internal/agent/config"
	fettletext "github.com/fettle-dev/fettle/internal/text"
)

// NewLogger creates the agent's logger on stderr and installs it for klog. The format "auto" selects the journal if
// stderr is connected to it, text on a terminal, and JSON otherwise. The returned level can be changed at any time.
func NewLogger(c config.Log) (*slog.Logger, *slog.LevelVar, error) {
	level := new(slog.LevelVar)
	if err := level.UnmarshalText([]byte(c.Level)); err != nil {
		return nil, nil, fmt.Errorf("log.level: %w", err)
	}
	handler, err := logHandler(c.Format, os.Stderr, level)
	if err != nil {
		return nil, nil, err
	}
	log := slog.New(handler)
	klog.SetSlogLogger(slog.New(libraryHandler{handler}))
	return log, level, nil
}

// logHandler returns a handler that does not hang its callers, even if the journal or the reader of stderr hangs.
func logHandler(format string, stderr *os.File, level slog.Leveler) (slog.Handler, error) {
	if format == "auto" {
		format = formatOf(stderr)
	}
	options, escaped := &slog.HandlerOptions{Level: level}, fettletext.NewWriter(stderr)
	switch format {
	case "text":
		return newTimeoutHandler(slog.NewTextHandler(escaped, options), slog.DiscardHandler), nil
	case "journal":
		inner, err := slogjournal.NewHandler(&slogjournal.Options{Level: level, ReplaceAttr: journalField})
		if err != nil {
			return nil, fmt.Errorf("create journal log handler: %w", err)
		}
		return newTimeoutHandler(inlineAttrsHandler{Handler: inner}, slog.NewTextHandler(escaped, options)), nil
	default:
		return newTimeoutHandler(slog.NewJSONHandler(escaped, options), slog.DiscardHandler), nil
	}
}

func formatOf(stderr *os.File) string {
	if journal.Enabled() {
		if connected, err := journal.StderrIsJournalStream(); err == nil && connected {
			return "journal"
		}
	}
	if st, err := stderr.Stat(); err == nil && st.Mode()&os.ModeCharDevice != 0 {
		return "text"
	}
	return "json"
}

// journalField converts an attribute key to a journal field name, for example "check" to FETTLE_CHECK.
func journalField(_ []string, a slog.Attr) slog.Attr {
	var name strings.Builder
	name.WriteString("FETTLE_")
	for _, r := range a.Key {
		switch {
		case unicode.IsUpper(r):
			name.WriteRune('_')
			name.WriteRune(r)
		case r >= 'a' && r <= 'z' || r >= '0' && r <= '9':
			name.WriteRune(unicode.ToUpper(r))
		default:
			name.WriteRune('_')
		}
	}
	a.Key = name.String()
	return a
}

// inlineAttrsHandler appends the attributes to the message, because journalctl shows only the message by default.
type inlineAttrsHandler struct {
	slog.Handler
	attrs string
}

func (s inlineAttrsHandler) Handle(ctx context.Context, r slog.Record) error {
	message := r.Message + s.attrs
	r.Attrs(func(a slog.Attr) bool {
		message += formatAttr(a)
		return true
	})
	r.Message = message
	return s.Handler.Handle(ctx, r)
}

func (s inlineAttrsHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	var text strings.Builder
	text.WriteString(s.attrs)
	for _, a := range attrs {
		text.WriteString(formatAttr(a))
	}
	return inlineAttrsHandler{Handler: s.Handler.WithAttrs(attrs), attrs: text.String()}
}

func (s inlineAttrsHandler) WithGroup(name string) slog.Handler {
	return inlineAttrsHandler{Handler: s.Handler.WithGroup(name), attrs: s.attrs}
}

func formatAttr(a slog.Attr) string {
	value := a.Value.Resolve().String()
	if strings.ContainsAny(value, " \"=\n\t") || value == "" {
		value = strconv.Quote(value)
	}
	return " " + a.Key + "=" + value
}
