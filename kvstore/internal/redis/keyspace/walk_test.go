package keyspace

import (
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestPrefixesToRead(t *testing.T) {
	for _, tc := range []struct {
		pattern       string
		allowed, want []string
	}{
		{"", nil, nil},
		{"*", nil, []string{""}},
		{`user\*:?x`, nil, []string{"user*:"}},
		{"*", []string{"b", "ab", "a", "a", "bc"}, []string{"a", "b"}},
		{"ab*", []string{"a", "abc", "aa", "b"}, []string{"ab"}},
		{"a*", []string{"ac", "b", "ab"}, []string{"ab", "ac"}},
		{"c*", []string{"a"}, nil},
		{strings.Repeat("k", api.MaxKeyBytes+1), nil, nil},
	} {
		if got := prefixesToRead(tc.allowed, []byte(tc.pattern)); !slices.Equal(got, tc.want) {
			t.Errorf("%.20q with the rights %q reads %q, want %q", tc.pattern, tc.allowed, got, tc.want)
		}
	}
}
