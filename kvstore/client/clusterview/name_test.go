package clusterview

import (
	"strings"
	"testing"
)

func TestValidNameFitsAHeader(t *testing.T) {
	for text, want := range map[string]string{
		"nightly report":              "nightly report",
		" a\r\nb\x00\xff ":            "a b",
		"x" + strings.Repeat("é", 40): "x" + strings.Repeat("é", 31),
	} {
		if got := ValidName(text); got != want {
			t.Errorf("ValidName(%q) is %q, want %q", text, got, want)
		}
	}
}
