package httpkit

import (
	"strings"
	"testing"
)

func TestCheckLists(t *testing.T) {
	for text, want := range map[string]string{
		`{"a":[1,2],"b":[[1,2],{}]}`: "",
		`["\",,,[[",",,"]`:           "",
		`]],,,"\`:                    "",
		`{"a":["\\",{"b":[]},3]}`:    "a: there are more than 2",
		`{"a":{"x":1,"y":2,"z":3}}`:  "a: there are more than 2",
		`[1,2,`:                      "body: there are more than 2",
		"{\"\x1b\":[1,2,3]}":         `\x1b: there are`,
		strings.Repeat("[", 65):      "body: it is nested",
	} {
		err := CheckLists([]byte(text), 2)
		if (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
