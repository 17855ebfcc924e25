package jsonlimit

import (
	"errors"
	"strings"
	"testing"
)

func TestOnlyElementsCount(t *testing.T) {
	for text, want := range map[string]error{
		"[" + strings.Repeat("0,", MaxElements-1) + "0]":       nil,
		"[" + strings.Repeat("0,", MaxElements) + "0]":         ErrTooMany,
		`["\"` + strings.Repeat(",[{", MaxElements) + `"]`:     nil,
		`["\\"` + strings.Repeat(",0", MaxElements) + `]`:      ErrTooMany,
		`{"a":0` + strings.Repeat(`,"a":0`, MaxElements) + `}`: ErrTooMany,
	} {
		if err := Decode(strings.NewReader(text), 1<<20, new(any)); !errors.Is(err, want) {
			t.Errorf("%.20s: %v, want %v", text, err, want)
		}
	}
}
