package admin

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/identity"
)

func TestRedact(t *testing.T) {
	r := newRedactor(identity.Login{JoinToken: "the-old-join-token, the<new>join-token"})
	authority := strings.Repeat("09af", 8)
	for text, want := range map[string]string{
		`{"zone":"the-old-join-token"}`:                     `{"zone":"(secret)"}`,
		`"the\u003cnew\u003ejoin-token" the<new>join-token`: `"(secret)" (secret)`,
		`"postgres://ann:p@ss\u0026/word@db:5432/shop"`:     `"postgres://(secret)@db:5432/shop"`,
		`{"url":"http://kv:8080","key":"user:ann@shop"}`:    `{"url":"http://kv:8080","key":"user:ann@shop"}`,
		`"a JOIN_TOKEN=abc AWS_SECRET_ACCESS_KEY=d/e"`:      `"a JOIN_TOKEN=(secret) AWS_SECRET_ACCESS_KEY=(secret)"`,
		`"password=a\\","b":"token=c\""`:                    `"password=(secret)","b":"token=(secret)\""`,
		"name=" + authority + "." + identity.NewToken():     "name=" + authority + ".(secret)",
	} {
		if got := string(r.redact([]byte(text))); got != want {
			t.Errorf("%s becomes %s, want %s", text, got, want)
		}
	}
}

func TestOmitApplicationErrors(t *testing.T) {
	got, err := omitApplicationErrors([]byte(`{
		"version": 18446744073709551615,
		"copies": [{"error": "planted", "report": {"waiting": "its hooks failed at attempt 2 and will be retried: planted"}}],
		"warnings": ["the replicas have failed their check (planted), and are rebuilt"]}`))
	if err != nil || strings.Contains(string(got), "planted") {
		t.Fatalf("%s, %v", got, err)
	}
	for _, kept := range []string{"18446744073709551615", "its hooks failed at attempt 2", "failed their check"} {
		if !strings.Contains(string(got), kept) {
			t.Errorf("%q is missing in %s", kept, got)
		}
	}
}
