package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"unicode"
	"unicode/utf16"
)

// logFormat is the value of LOG_FORMAT.
type logFormat string

const (
	logText logFormat = "text"
	logJSON logFormat = "json"
)

func (f logFormat) MarshalText() ([]byte, error) { return []byte(f), nil }

func (f *logFormat) UnmarshalText(text []byte) error {
	format := logFormat(strings.ToLower(string(text)))
	if format != logText && format != logJSON {
		return errors.New("use text or json")
	}
	*f = format
	return nil
}

// handler returns a handler that writes each record to w as one line in this format.
func (f logFormat) handler(w io.Writer, level slog.Leveler) slog.Handler {
	if f == logJSON {
		return slog.NewJSONHandler(printableJSON{w}, &slog.HandlerOptions{Level: level, ReplaceAttr: forLogTools})
	}
	return slog.NewTextHandler(w, &slog.HandlerOptions{Level: level})
}

// forLogTools writes durations in seconds, the unit of the metrics, and bytes as text. Package slog
// would write nanoseconds and base64.
func forLogTools(_ []string, attr slog.Attr) slog.Attr {
	if attr.Value.Kind() == slog.KindDuration {
		return slog.Float64(attr.Key, attr.Value.Duration().Seconds())
	}
	if text, ok := attr.Value.Any().([]byte); ok {
		return slog.String(attr.Key, string(text))
	}
	return attr
}

// printableJSON escapes the characters that JSON allows in a string, but that a terminal would
// interpret. They can be part of a key or of a client's name. Each write must be a complete line.
type printableJSON struct{ w io.Writer }

func (p printableJSON) Write(line []byte) (int, error) {
	var escaped strings.Builder
	for _, r := range string(line) {
		if r == '\n' || unicode.IsPrint(r) {
			escaped.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&escaped, `\u%04x`, unit)
		}
	}
	if _, err := io.WriteString(p.w, escaped.String()); err != nil {
		return 0, err
	}
	return len(line), nil
}
