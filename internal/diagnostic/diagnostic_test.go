package diagnostic

import (
	"context"
	"log/slog"
	"maps"
	"runtime/pprof"
	"strings"
	"testing"
	"time"
)

func TestSettingsOmitSecretsAndDependencies(t *testing.T) {
	type limits struct{ Copies int }
	var s Settings
	s.SetFields("app", struct {
		Token, Password, TokenFile string
		Delay                      time.Duration
		Limits, Unset              *limits
		Logger                     *slog.Logger
		Hook                       func()
		Network                    any
		hidden                     string
	}{Token: "planted", TokenFile: "/token", Delay: time.Second, Limits: &limits{2}, Logger: slog.Default(), Network: "planted", hidden: "planted"})

	want := map[string]string{"Token": Secret, "Password": "", "TokenFile": "/token", "Delay": "1s", "Limits.Copies": "2"}
	if got := s.All()["app"]; !maps.Equal(got, want) {
		t.Errorf("the settings are %v, want %v", got, want)
	}
}

func TestGoroutineProfileOmitsLabelsAndArguments(t *testing.T) {
	var profile string
	pprof.Do(t.Context(), pprof.Labels("customer", "planted\nplanted"), func(context.Context) { profile = string(GoroutineProfile()) })
	if !strings.Contains(profile, t.Name()) || strings.Contains(profile, "planted") || strings.Contains(profile, "(0x") {
		t.Errorf("the profile is:\n%s", profile)
	}
}
