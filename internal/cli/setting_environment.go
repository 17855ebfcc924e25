package cli

import (
	"cmp"
	"errors"
	"regexp"
	"strings"
)

var (
	// envComment matches what may be a comment in an environment variable. "Server #1" and the
	// single word "#secret" are values.
	envComment = regexp.MustCompile(`(^|,)#(\S*\s+\S|$)|[\s\pZ]#(\D|$)|^\s+#|^\s*(;|//)\s`)
	// systemd turns the line A="b" # c into the value b# c.
	systemdComment = regexp.MustCompile(envComment.String() + `|#\s+\S`)
)

var (
	errEnvComment = errors.New("the variable is ambiguous, because it may contain a comment: move the comment to a line of its own")
	errEnvQuotes  = errors.New("the variable is ambiguous, because it is enclosed in quotes: remove them")
	errEnvBlanks  = errors.New("the variable is ambiguous, because it has surrounding whitespace or invisible characters: remove them")
)

// FromEnv reads an environment variable, whose value is literal.
//
// systemd and Docker leave the comments of their environment files in the value, and Docker the
// quotes too. A program cannot tell these from a value that was meant that way, so the reading
// then has an error. Its Value is the text without the comment and the quotes.
func FromEnv(getenv func(string) string, name string) Reading {
	text := getenv(name)
	comment := envComment
	if strings.Contains(TrimSetting(text), "\n") {
		comment = fileComment // as after NAME=$(cat file)
	} else if getenv("INVOCATION_ID") != "" {
		comment = systemdComment
	}
	value, err := parseLines(text, comment)
	if err != nil { // quotes that do not match are part of the value
		value = text
	}
	r := Reading{Value: value, Literal: text}
	switch {
	case value == text:
	case comment.MatchString(text):
		r.Err = errEnvComment
	case strings.ContainsAny(text, `"'“‘`) && value != TrimSetting(text):
		r.Err = errEnvQuotes
	default:
		r.Err = errEnvBlanks
	}
	r.Err = cmp.Or(r.Err, checkShellSyntax(value, value))
	return r
}

// TrimmedFromEnv is like [FromEnv] for a value that never begins or ends with whitespace, such as a
// token. It ignores that whitespace.
func TrimmedFromEnv(getenv func(string) string, name string) Reading {
	r := FromEnv(getenv, name)
	if r.Value == strings.TrimSpace(r.Literal) {
		r.Literal = r.Value
		r.Err = checkShellSyntax(r.Value, r.Value)
	}
	return r
}

// WordFromEnv is like [FromEnv] for a value that can contain neither quotes nor a #, such as a number
// or an address. A comment or quotes are then not ambiguous, and it ignores them.
func WordFromEnv(getenv func(string) string, name string) Reading {
	value := FromEnv(getenv, name).Value
	return Reading{Value: value, Literal: value, Err: checkShellSyntax(value, value)}
}
