package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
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
		c.ineffective = c.overridden()
		if got := strings.Join(c.warnings(false), "\n"); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("warns %q, want %q", got, want)
		}
	}
}

func TestLegacyJSONStopsTheStartUnlessItIsFalse(t *testing.T) {
	env := valid(t)
	for text, want := range map[string]string{"true": "would store base64 as text", "base64": "use false"} {
		eachSource(t, env, "LEGACY_JSON", text, func(env environment, args ...string) {
			wantRefusal(t, env, args, exitUsage, "LEGACY_JSON", want)
		})
	}
	wantRefusal(t, env, []string{"--legacy-json"}, exitUsage, "LEGACY_JSON", "would store base64 as text")

	eachSource(t, env, "LEGACY_JSON", "OFF", func(env environment, args ...string) {
		c, flags, err := readConfig(args, env)
		if err == nil {
			err = c.validate(flags.Changed)
		}
		if err != nil || !c.store.AssumeText {
			t.Errorf("AssumeText is %t, and the error %v", c.store.AssumeText, err)
		}
	})
}

func TestReloadRejectsLegacyJSON(t *testing.T) {
	file := settingsFile(t, "LEGACY_JSON=true")
	r := &reloader{env: valid(t).with("CONFIG_FILE", file), cfg: &config{ConfigFile: file}}
	if err := r.reload(nil, nil); err == nil || !strings.Contains(err.Error(), "would store base64 as text") {
		t.Errorf("got %v", err)
	}
}

func TestUsersOnLoopback(t *testing.T) {
	need.Time(t)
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
		if got, err := ask(t, env, "", step.method, kvwire.PathUsers+"app", step.body); err != nil || !strings.Contains(got, step.want) {
			t.Errorf("%+v: %s, %v", step, got, err)
		}
	}
	awaitLog(t, log, warning, 1)
	if got := status(t, env, ""); !strings.Contains(got, warning) {
		t.Errorf("with a user: %s", got)
	}
}
