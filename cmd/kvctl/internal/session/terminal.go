package session

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file keeps data from controlling the user's terminal. A value may contain an escape
// sequence, such as one that clears the screen. On a terminal, kvctl prints it as the text \x1b[2J.
// Pipes and files get the bytes unchanged.

// Terminal escapes control characters, so that keys, values and messages cannot send
// commands to the terminal behind it. All output of kvctl passes through it.
type Terminal struct{ Device io.Writer }

// Write writes p to the device, after [Escape].
func (t Terminal) Write(p []byte) (int, error) {
	if _, err := t.Device.Write(Escape(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Protect returns a [Terminal] if w is one. Pipes and files get the bytes unchanged.
func Protect(w io.Writer) io.Writer {
	if IsDevice(w) {
		return Terminal{w}
	}
	return w
}

// Unprotected undoes [Protect], for output that has to control the terminal.
func Unprotected(w io.Writer) io.Writer {
	if t, ok := w.(Terminal); ok {
		return t.Device
	}
	return w
}

// IsTerminal reports whether w is a [Terminal], which means that a person reads the output.
func IsTerminal(w io.Writer) bool {
	_, ok := w.(Terminal)
	return ok
}

// IsDevice reports whether a reader or writer is a character device, as terminals are.
func IsDevice(file any) bool {
	f, ok := file.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// IsControl reports whether r is a control character. It includes the characters that
// change the direction of text.
func IsControl(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }

// Escape escapes invalid UTF-8, and control characters other than newline and tab. JSON stays
// valid, because the characters that it may contain get the form \u009b.
func Escape(text []byte) []byte {
	out := make([]byte, 0, len(text))
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == '\n', r == '\t':
			out = append(out, text[0])
		case r < ' ', r == utf8.RuneError && size == 1:
			out = append(out, strings.Trim(strconv.Quote(string(text[:1])), `"`)...)
		case IsControl(r):
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = append(out, text[:size]...)
		}
		text = text[size:]
	}
	return out
}

// Cell quotes a text that would break its line or column, if w is a terminal.
func Cell(w io.Writer, text string) string {
	if IsTerminal(w) && strings.ContainsFunc(text, IsControl) {
		return strconv.Quote(text)
	}
	return text
}
