package datatype

import (
	"strings"
	"testing"
)

func TestMatchGlob(t *testing.T) {
	for _, tc := range []struct {
		pattern, key string
		want         bool
	}{
		{"", "k", false}, {"*", "a/b", true}, {"a*b*c", "abcbc", true}, {"a*b", "abc", false},
		{"?", "é", false}, {"??", "é", true}, {"a[-_]b", "a-b", true}, {"[^a]", "a", false}, {"[^a]", "b", true},
		{"[z-a]", "m", true}, {"[ab", "b", true}, {"[", "[", false}, {"[^", "x", true}, {"[]a]", "a", false},
		{"[a-]", "^", true}, {`\*`, "*", true}, {`\*`, "a", false}, {`a\`, `a\`, true}, {`[\]]`, "]", true},
		// A matcher that backtracks to every star does not finish this one.
		{strings.Repeat("a*", 200) + "b", strings.Repeat("a", 4000), false},
	} {
		if got := MatchGlob([]byte(tc.pattern), []byte(tc.key)); got != tc.want {
			t.Errorf("MatchGlob(%.20q, %.20q) = %v", tc.pattern, tc.key, got)
		}
	}
}
