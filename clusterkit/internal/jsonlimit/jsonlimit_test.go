package jsonlimit

import (
	"strings"
	"testing"
)

func TestOnlyElementsCount(t *testing.T) {
	for text, want := range map[string]bool{
		"[" + strings.Repeat("0,", MaxElements-1) + "0]":       false,
		"[" + strings.Repeat("0,", MaxElements) + "0]":         true,
		`["\"` + strings.Repeat(",[{", MaxElements) + `"]`:     false,
		`["\\"` + strings.Repeat(",0", MaxElements) + `]`:      true,
		`{"a":0` + strings.Repeat(`,"a":0`, MaxElements) + `}`: true,
	} {
		if err := Decode(strings.NewReader(text), 1<<20, new(any)); (err != nil) != want {
			t.Errorf("%.20s: %v, want an error: %v", text, err, want)
		}
	}
}
