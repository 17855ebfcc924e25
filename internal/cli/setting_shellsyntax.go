package cli

import (
	"errors"
	"regexp"
	"strings"
)

var (
	shellVariable = regexp.MustCompile(`\$\{[A-Za-z_].*\}|\$\([a-z].*\)|^\$[A-Z][A-Z_]*($|[/:])|^\x60.*\x60$`)
	shellCommand  = regexp.MustCompile(`\s[A-Z][A-Z_]+=\S|\s\\$`)
	hashWord      = regexp.MustCompile(`^#\S+$`)
)

// checkShellSyntax returns an error if a value was probably written for a shell, which reads it
// differently. text is the value as it was written, with its quotes and escapes.
func checkShellSyntax(value, text string) error {
	switch {
	case strings.HasPrefix(text, "'"):
		return nil
	case value == "" && hashWord.MatchString(text):
		return errors.New("the value is ambiguous, because # begins a comment: put a space after the # of a comment")
	case shellVariable.MatchString(value) && !strings.Contains(text, `\$`):
		return errors.New("the value is ambiguous, because $ and backticks are not expanded: write the value itself")
	case shellCommand.MatchString(value) && !strings.HasPrefix(text, `"`):
		return errors.New("the value is ambiguous, because it takes the rest of its line: write one setting in each line, without a backslash")
	default:
		return nil
	}
}
