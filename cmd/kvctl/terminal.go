package main

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// terminal escapes control characters, so that keys, values and messages cannot send
// commands to the terminal behind it. All output of kvctl passes through it.
type terminal struct{ device io.Writer }

func (t terminal) Write(p []byte) (int, error) {
	if _, err := t.device.Write(escape(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// protect returns a [terminal] if w is one. Pipes and files get the bytes unchanged.
func protect(w io.Writer) io.Writer {
	if isDevice(w) {
		return terminal{w}
	}
	return w
}

// unprotected undoes protect, for output that has to control the terminal.
func unprotected(w io.Writer) io.Writer {
	if t, ok := w.(terminal); ok {
		return t.device
	}
	return w
}

func isTerminal(w io.Writer) bool {
	_, ok := w.(terminal)
	return ok
}

// isDevice reports whether a reader or writer is a character device, as terminals are.
func isDevice(file any) bool {
	f, ok := file.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// isControl includes the characters that change the direction of text.
func isControl(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }

// escape escapes invalid UTF-8, and control characters other than newline and tab. JSON stays
// valid, because the characters that it may contain get the form \u009b.
func escape(text []byte) []byte {
	out := make([]byte, 0, len(text))
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == '\n', r == '\t':
			out = append(out, text[0])
		case r < ' ', r == utf8.RuneError && size == 1:
			out = append(out, strings.Trim(strconv.Quote(string(text[:1])), `"`)...)
		case isControl(r):
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = append(out, text[:size]...)
		}
		text = text[size:]
	}
	return out
}

// cell quotes a text that would break its line or column, if w is a terminal.
func cell(w io.Writer, text string) string {
	if isTerminal(w) && strings.ContainsFunc(text, isControl) {
		return strconv.Quote(text)
	}
	return text
}
