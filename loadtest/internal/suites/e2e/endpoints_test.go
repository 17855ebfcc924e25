package e2e

import (
	"encoding/json"
	"strings"
	"testing"
)

// decode reads a JSON answer with status 200.
func decode(t *testing.T, a answer, into any) {
	t.Helper()
	if a.status != 200 || !strings.HasPrefix(a.header.Get("Content-Type"), "application/json") {
		t.Fatalf("not JSON with status 200: %+v", a)
	}
	if err := json.Unmarshal([]byte(a.body), into); err != nil {
		t.Fatalf("%v: %s", err, a.body)
	}
}

func wantError(t *testing.T, a answer, status int, code string) {
	t.Helper()
	var body struct {
		Error struct{ Code, Message string }
	}
	err := json.Unmarshal([]byte(a.body), &body)
	if a.status != status || err != nil || body.Error.Code != code || body.Error.Message == "" {
		t.Errorf("want status %d with code %q and a message, got %d: %.300s", status, code, a.status, a.body)
	}
}
