package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestSettingsWithoutEffectAreNamed(t *testing.T) {
	withToken := clusterkit.Options{Token: secret}
	insecure := clusterkit.Options{Insecure: true}
	anonymous := kvstore.Options{Anonymous: true}
	for want, c := range map[string]config{
		"":                                   {TLSCertFile: "a", control: withToken},
		"TLS_CERT_FILE is ignored, because":  {TLSCertFile: "a", store: anonymous},
		"TLS_CERT_FILE is ignored for Redis": {TLSCertFile: "a", store: anonymous, control: withToken},
		"INSECURE: every machine":            {control: insecure, store: anonymous},
		"JOIN_TOKEN_FILE is ignored":         {control: withToken, JoinTokenFile: "a"},
	} {
		c.ineffective = c.overridden(func(flag string) bool { return flag == "anonymous" })
		if got := strings.Join(c.warnings(false), "\n"); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("warns %q, want %q", got, want)
		}
	}
}

func TestSettingsForOldClients(t *testing.T) {
	t.Parallel()
	env := valid(t).with("MIGRATION_P99_MULTIPLE", "2.5", "LEGACY_JSON", "true")
	wantRefusal(t, env.with("LEGACY_JSON", "base64"), nil, exitUsage, "LEGACY_JSON", "use true or false")
	log, stop := start(t, env)
	defer stop()
	awaitLog(t, log, "MIGRATION_P99_MULTIPLE has no effect", 1)
	if got, err := ask(t, env, "", http.MethodPost, api.PathMGet, `{"keys":["a"]}`); err != nil || !strings.Contains(got, "not valid base64") {
		t.Errorf("a key as text: %s, %v", got, err)
	}
}

func TestUsersOnLoopback(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const warning = "users are optional, because"
	env := valid(t)
	log, stop := start(t, env)
	defer stop()
	if got := status(t, env, ""); strings.Contains(got, warning) {
		t.Errorf("without users: %s", got)
	}
	for _, step := range []struct{ method, body, want string }{
		{http.MethodPatch, `{"role":"admin"}`, "there is no user"},
		{http.MethodPut, `{"role":"read-write","prefixes":["a/"]}`, "token"},
		{http.MethodPut, `{"role":"read-only"}`, ""},
		{http.MethodPatch, `{"prefixes":null}`, `"role":"read-only","prefixes":["a/"]}`},
		{http.MethodPatch, `{"prefixes":["b/"]}`, `"role":"read-only","prefixes":["b/"]}`},
		{http.MethodPatch, `{"prefixes":[]}`, `"role":"read-only"}`},
	} {
		if got, err := ask(t, env, "", step.method, api.PathUsers+"app", step.body); err != nil || !strings.Contains(got, step.want) {
			t.Errorf("%+v: %s, %v", step, got, err)
		}
	}
	awaitLog(t, log, warning, 1)
	if got := status(t, env, ""); !strings.Contains(got, warning) {
		t.Errorf("with a user: %s", got)
	}
}
