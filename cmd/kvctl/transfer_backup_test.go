package main

import (
	"os"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

func TestBackupNeverTakesAURLForADirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	endpoints := "--endpoints=" + freeAddr()
	want := func(command, place, text string, refused bool) {
		t.Helper()
		var said strings.Builder
		code := run(t.Context(), append(strings.Fields(command), endpoints, place), noEnv, loopback.DialContext, nil, &said, &said)
		if (code == session.ExitUsage) != refused || !strings.Contains(said.String(), text) {
			t.Errorf("%s %q: exit code %d: %s", command, place, code, &said)
		}
	}
	for _, command := range []string{"backup", "backup verify", "restore"} {
		for _, place := range []string{"gs://bucket/x", "S3://bucket", "s3:/x", "file:///x", "me@host:x", "~/x", ""} {
			want(command, place, "s3://BUCKET/PREFIX", true)
		}
	}

	// A backup that a release has left there is read, but not continued.
	if err := os.MkdirAll("gs:/bucket/x", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("gs:/bucket/x/manifest.json", []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	want("backup verify", "gs://bucket/x", "on this machine", false)
	want("backup", "gs://bucket/x", "s3://BUCKET/PREFIX", true)
}
