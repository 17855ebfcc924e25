package session

import (
	"strings"
	"testing"
)

func TestLoginSkipsComments(t *testing.T) {
	for _, input := range []string{"a.b", "\ufeff# Ann\r\n\r\n'a.b' # new\r\n", "\xff\xfea\x00.\x00b\x00\n\x00"} {
		if got, err := readToken(strings.NewReader(input)); got != "a.b" {
			t.Errorf("%q: %q, %v", input, got, err)
		}
	}
}

func TestLoginRejectsATokenThatIsNotText(t *testing.T) {
	if got, err := readToken(strings.NewReader("# Ann\na.b\xa3c\n")); err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("%q, %v", got, err)
	}
}
