package cli

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// This file writes command lines that a user can paste into a shell.

// plainWord matches a word in which no shell gives a character a meaning.
var plainWord = regexp.MustCompile(`^[A-Za-z0-9_./:,+-][A-Za-z0-9_./:,+=@-]*$`)

// ShellLine returns the command line that has these words.
func ShellLine(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = ShellQuote(word)
	}
	return strings.Join(quoted, " ")
}

// ShellQuote returns a text as one word of a shell. The result has only printable characters, so it is
// safe on a terminal. For example, a tab becomes $'\x09', which bash and zsh understand.
func ShellQuote(text string) string {
	switch {
	case plainWord.MatchString(text):
		return text
	case isPrintable(text):
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	default:
		return "$'" + escape(text) + "'"
	}
}

func isPrintable(text string) bool {
	isHidden := func(r rune) bool { return !strconv.IsPrint(r) }
	return utf8.ValidString(text) && !strings.ContainsFunc(text, isHidden)
}

// escape writes each byte in hex, unless it is an ASCII character that stands for itself in $'...'.
func escape(text string) string {
	var escaped []byte
	for _, b := range []byte(text) {
		if b < ' ' || b > '~' || strings.ContainsRune(`'\!`, rune(b)) {
			escaped = fmt.Appendf(escaped, `\x%02x`, b)
		} else {
			escaped = append(escaped, b)
		}
	}
	return string(escaped)
}
