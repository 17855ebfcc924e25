package session

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestEscapedJSONMeansTheSame(t *testing.T) {
	const text = "\x1b\r\x7f\\\u009b\u202e"
	var screen strings.Builder
	if err := (&Session{Stdout: Terminal{Device: &screen}}).PrintJSON(text); err != nil {
		t.Fatal(err)
	}
	var got string
	if err := json.Unmarshal([]byte(screen.String()), &got); err != nil || got != text {
		t.Errorf("%s is %q, %v", &screen, got, err)
	}
}
