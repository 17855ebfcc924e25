package input

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func TestInlineCommands(t *testing.T) {
	const unbalanced = "Protocol error: unbalanced quotes in request"
	longest := strings.Repeat("x", 64<<10)
	for _, tc := range []struct{ name, sent, want string }{
		{"double quotes", `SET b "hello world"`, `["SET" "b" "hello world"]`},
		{"single quotes", `SET b 'say "hi"\n\''`, `["SET" "b" "say \"hi\"\\n'"]`},
		{"escapes", `"\n\r\t\b\a\\\"\x41\xfF\x4\q"`, `["\n\r\t\b\a\\\"A\xffx4q"]`},
		{"no escapes without quotes", `a\n \x41`, `["a\\n" "\\x41"]`},
		{"empty arguments", `"" ''`, `["" ""]`},
		{"a quote within a word", `key:"a b" c`, `["key:a b" "c"]`},
		{"blank lines", " \t\n\r\n\fPING", `["PING"]`},
		{"the longest line", longest, fmt.Sprintf("[%q]", longest)},

		{"no closing quote", `SET k "v`, unbalanced},
		{"an escaped closing quote", `SET k "v\"`, unbalanced},
		{"an apostrophe", `SET k it's`, unbalanced},
		{"text after the closing quote", `SET k "v"w`, unbalanced},
		{"too long a line", longest + "x", "Protocol error: too big inline request"},
		{"UTF-16", "P\x00I\x00N\x00G\x00", errInlineNUL.Error()},
	} {
		for _, end := range []string{"\n", "\r\n"} {
			want := []string{tc.want}
			if !strings.HasPrefix(tc.want, "Protocol error") {
				want = append(want, `["next"]`)
			}
			sent := tc.sent + end + "next" + end
			for _, src := range []io.Reader{strings.NewReader(sent), iotest.OneByteReader(strings.NewReader(sent))} {
				if got := all(src); !slices.Equal(got, want) {
					t.Errorf("%s, with %q: got %.100q, want %.100q", tc.name, end, got, want)
				}
			}
		}
	}
}
