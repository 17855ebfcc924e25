package main

import (
	"testing"

	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
)

func TestReportedSettings(t *testing.T) {
	r := &reloader{cfg: new(config), flags: pflag.NewFlagSet("", pflag.ContinueOnError), reported: new(diagnostic.Settings)}
	r.cfg.register(r.flags)
	must(t, r.flags.Parse([]string{"--weight=3", "--slow-request=0", "--join-token-file=/token"}))
	r.cfg.control.Token = "the-join-token-of-the-cluster"
	r.report()

	got := r.reported.All()["kvnode"]
	for name, want := range map[string]string{
		"JOIN_TOKEN":           diagnostic.Secret,
		"JOIN_TOKEN_FILE":      "/token",
		"WEIGHT":               "3",
		"SLOW_REQUEST":         "0s",
		"ANONYMOUS":            "false",
		"RE_REPLICATION_DELAY": "(default 5m)",
	} {
		if got[name] != want {
			t.Errorf("%s is %q, want %q", name, got[name], want)
		}
	}
}
