package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/harness"
)

// decode reads a JSON answer with status 200.
func decode(t *testing.T, a harness.Answer, into any) {
	t.Helper()
	if a.Status != 200 || !strings.HasPrefix(a.Header.Get("Content-Type"), "application/json") {
		t.Fatalf("not JSON with status 200: %+v", a)
	}
	if err := json.Unmarshal([]byte(a.Body), into); err != nil {
		t.Fatalf("%v: %s", err, a.Body)
	}
}

func wantError(t *testing.T, a harness.Answer, status int, code string) {
	t.Helper()
	var body struct {
		Error struct{ Code, Message string }
	}
	err := json.Unmarshal([]byte(a.Body), &body)
	if a.Status != status || err != nil || body.Error.Code != code || body.Error.Message == "" {
		t.Errorf("want status %d with code %q and a message, got %d: %.300s", status, code, a.Status, a.Body)
	}
}
