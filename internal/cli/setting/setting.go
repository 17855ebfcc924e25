// Package setting reads values that people write into files and environment variables. It
// understands comments, quotes and the forms of .env files. It uses no dotenv library, because
// these expand the $ in a secret, and do not return the text that earlier releases used.
package setting

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"unicode"
)

// Reading is the meaning of the text of one setting.
type Reading struct {
	// Value has no comments and no enclosing quotes.
	Value string
	// Literal is the value for releases that did not understand comments. Clusters that
	// these releases created may depend on it.
	Literal string
	// Escaped is the value with its escapes unresolved, or "" if it has none.
	Escaped string
	// Err says why there is no Value. It never contains the text, which may be a secret.
	Err error
}

// These expressions match the start of a comment.
var (
	fileComment = regexp.MustCompile(`(^|[\s\pZ])(#|;\s|//\s)|,#`)
	// In the environment, a shell may have removed the quotes of a value already. So
	// "Server #1" and the single word "#secret" are values.
	envComment = regexp.MustCompile(`(^|,)#(\S*\s+\S|$)|[\s\pZ]#(\D|$)|^\s+#|^\s*(;|//)\s`)
	// systemd turns the line A="b" # c into the value b# c.
	systemdComment = regexp.MustCompile(envComment.String() + `|#\s+\S`)
)

// quotes maps opening quotes to closing ones.
var quotes = map[string]string{`"`: `"`, `'`: `'`, "“": "”", "‘": "’"}

// quotedComma separates values that have quotes of their own, as in "OLD", "NEW".
var quotedComma = regexp.MustCompile(`"\s*,\s*"|'\s*,\s*'`)

var errQuote = errors.New("the quotes do not match: put one pair around the whole value, and only a # comment after it")

// Trim removes white space around a text, and the invisible characters that come with pasting.
func Trim(text string) string { return strings.TrimFunc(text, isBlank) }

func isBlank(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' }

func parse(text string, comment *regexp.Regexp) (string, error) {
	for opening, closing := range quotes {
		quoted, ok := strings.CutPrefix(Trim(text), opening)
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
	return Trim(text), nil
}

// IsComment reports whether a line of a settings file is empty or only a comment.
func IsComment(line string) bool {
	line = strings.TrimLeftFunc(line, isBlank)
	return line == "" || line[0] == '#' || line[0] == ';' || strings.HasPrefix(line, "//")
}

// Quote returns a text that is read as the value.
func Quote(value string) string {
	if strings.Contains(value, `"`) || doubleEscapes.Replace(value) != value {
		return "'" + value + "'"
	}
	return `"` + value + `"`
}

// FromLine reads the text after the = in a line of a settings file.
func FromLine(text string) Reading {
	r := Reading{Literal: strings.Trim(strings.TrimSpace(text), `"`)}
	r.Value, r.Err = parse(text, fileComment)
	if r.Value == Trim(text) && strings.HasSuffix(r.Value, `"`) && strings.Count(r.Value, `"`) == 1 {
		r.Value, r.Err = "", errQuote
	}
	if value := unescape(Trim(text), r.Value); value != r.Value {
		r.Value, r.Escaped = value, r.Value
	}
	return r
}

// FromEnv reads an environment variable. systemd and Docker leave the comments of their
// environment files in the value, and Docker the quotes too. Quotes that do not match are
// part of the value.
func FromEnv(getenv func(string) string, name string) Reading {
	text, comment := getenv(name), envComment
	if strings.Contains(Trim(text), "\n") {
		comment = fileComment // as after NAME=$(cat file)
	} else if getenv("INVOCATION_ID") != "" {
		comment = systemdComment
	}
	value, err := parseLines(text, comment)
	if err != nil {
		value = text
	}
	return Reading{Value: value, Literal: text}
}

// PathFromEnv reads an environment variable with the name of a file. What looks like a
// comment is part of the name if that file exists.
func PathFromEnv(getenv func(string) string, name string) string {
	r := FromEnv(getenv, name)
	if _, err := os.Stat(r.Literal); err == nil {
		return r.Literal
	}
	return r.Value
}

// FromTokenFile reads a file with a token. The token can have several lines, as long base64
// has, or be binary. The error is for a file that cannot be read.
func FromTokenFile(name string) (Reading, error) {
	b, err := readBytes(name)
	if err != nil {
		return Reading{}, err
	}
	r, text := Reading{Literal: strings.TrimSpace(string(b))}, Text(b)
	if strings.ContainsFunc(text, func(c rune) bool { return c < ' ' && !unicode.IsSpace(c) }) {
		r.Value = r.Literal
	} else if r.Value, err = parseLines(text, fileComment); err != nil {
		r.Err = fmt.Errorf("%s: %w", name, err)
	} else if r.Value == "" && r.Literal != "" {
		r.Err = fmt.Errorf("%s has no token outside of comments: add a line with the token, in quotes if it begins with #", name)
	}
	return r, nil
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
