package httpkit

import (
	"strings"
	"testing"
)

func TestOnlyElementsCount(t *testing.T) {
	for text, want := range map[string]bool{
		"[" + strings.Repeat("0,", MaxJSONElements-1) + "0]":       false,
		"[" + strings.Repeat("0,", MaxJSONElements) + "0]":         true,
		`["\"` + strings.Repeat(",[{", MaxJSONElements) + `"]`:     false,
		`["\\"` + strings.Repeat(",0", MaxJSONElements) + `]`:      true,
		`{"a":0` + strings.Repeat(`,"a":0`, MaxJSONElements) + `}`: true,
	} {
		if err := CheckJSON([]byte(text)); (err != nil) != want {
			t.Errorf("%.20s: %v, want an error: %v", text, err, want)
		}
	}
}
