package cli

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// This file and setting_*.go read the values that people write into files and environment variables. In
// files, they understand comments, quotes and the forms of .env files. They use no dotenv library, because
// these expand the $ in a secret.

// Reading is the meaning of the text of one setting.
type Reading struct {
	// Value has no comments and no enclosing quotes.
	Value string
	// Literal is the value for a program that does not understand comments.
	Literal string
	// Err says why Value must not be used. It never contains the text, which may be a secret.
	Err error
}

// fileComment matches the start of a comment in a file.
var fileComment = regexp.MustCompile(`(^|[\s\pZ])(#|;\s|//\s)|,#`)

// quotes maps opening quotes to closing ones.
var quotes = map[string]string{`"`: `"`, `'`: `'`, "“": "”", "‘": "’"}

// quotedComma separates values that have quotes of their own, as in "OLD", "NEW".
var quotedComma = regexp.MustCompile(`"\s*,\s*"|'\s*,\s*'`)

var errQuote = errors.New("the quotes do not match: put one pair around the whole value, and only a # comment after it")

// TrimSetting removes white space around a text, and the invisible characters that come with pasting.
func TrimSetting(text string) string { return strings.TrimFunc(text, isBlank) }

func isBlank(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' }

func parse(text string, comment *regexp.Regexp) (string, error) {
	for opening, closing := range quotes {
		quoted, ok := strings.CutPrefix(TrimSetting(text), opening)
		if !ok {
			continue
		}
		for i := range quoted {
			if rest, ok := strings.CutPrefix(quoted[i:], closing); ok && IsComment(rest) {
				return quotedComma.ReplaceAllString(quoted[:i], ","), nil
			}
		}
		return "", errQuote
	}
	text = strings.TrimLeft(text, "\ufeff\u200b")
	if at := comment.FindStringIndex(text); at != nil {
		text = text[:at[0]]
	}
	return TrimSetting(text), nil
}

// IsComment reports whether a line of a settings file is empty or only a comment.
func IsComment(line string) bool {
	line = strings.TrimLeftFunc(line, isBlank)
	return line == "" || line[0] == '#' || line[0] == ';' || strings.HasPrefix(line, "//")
}

// FromLine reads the text after the = in a line of a settings file.
func FromLine(text string) Reading {
	r := Reading{Literal: strings.Trim(strings.TrimSpace(text), `"`)}
	r.Value, r.Err = parse(text, fileComment)
	if r.Value == TrimSetting(text) && strings.HasSuffix(r.Value, `"`) && strings.Count(r.Value, `"`) == 1 {
		r.Value, r.Err = "", errQuote
	}
	r.Value = unescape(TrimSetting(text), r.Value)
	return r
}

// FromTokenFile reads a file with a token. The token can have several lines, as long base64
// has, or be binary. The error is for a file that cannot be read.
func FromTokenFile(name string) (Reading, error) {
	b, err := readBytes(name)
	if err != nil {
		return Reading{}, err
	}
	r := Reading{Literal: strings.TrimSpace(string(b))}
	text, err := decodeLines(name, b)
	switch {
	case hasControls(text), err != nil && hasControls(strings.TrimSuffix(r.Literal, endOfDOSFile)):
		r.Value = r.Literal
	case err != nil:
		r.Err = fmt.Errorf("%w. If that changes the token of an existing cluster, first rotate the token with the release that created it", err)
	default:
		if r.Value, err = parseLines(text, fileComment); err != nil {
			r.Err = fmt.Errorf("%s: %w", name, err)
		} else if r.Value == "" && r.Literal != "" {
			r.Err = fmt.Errorf("%s has no token outside of comments: add a line with the token, in quotes if it begins with #", name)
		}
	}
	return r, nil
}

// hasControls reports whether a token is random bytes, in which # and quotes mean nothing. Zero bytes do
// not count, because UTF-16 has them too.
func hasControls(token string) bool {
	return strings.ContainsFunc(token, func(c rune) bool { return 0 < c && c < ' ' && !unicode.IsSpace(c) })
}

// parseLines returns the values of all lines that have one.
func parseLines(text string, comment *regexp.Regexp) (string, error) {
	var values []string
	for line := range strings.Lines(text) {
		value, err := parse(line, comment)
		if err != nil {
			return "", err
		}
		if value != "" {
			values = append(values, value)
		}
	}
	return strings.Join(values, "\n"), nil
}
