//go:build compat

package main

import (
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

// runRelease starts the node of a release, stores a key in it, and stops it.
func runRelease(t *testing.T, commit string, env environment, token string) {
	t.Helper()
	cmd, log := process(t, release.Build(t, commit, "cmd/kvnode"), env)
	must(t, cmd.Start())
	awaitLog(t, log, "node is listening", 1)
	_, err := ask(t, env, token, http.MethodPut, "/v1/kv/kept", "yes")
	must(t, err)
	must(t, cmd.Process.Signal(syscall.SIGTERM))
	must(t, cmd.Wait())
}

// wantKept checks that the node starts with the token, and has the key of [runRelease].
func wantKept(t *testing.T, env environment, token string) {
	t.Helper()
	_, stop := start(t, env)
	defer stop()
	if got, err := ask(t, env, token, http.MethodGet, "/v1/kv/kept", ""); err != nil || got != "yes" {
		t.Errorf("the key has the value %q: %v", got, err)
	}
}

func TestCompatNodeWithCommentsInVariablesStartsAfterTheFix(t *testing.T) {
	t.Parallel()
	fixed := valid(t).with("JOIN_TOKEN", secret)
	dir := fixed["DATA_DIR"]
	env := fixed.with("DATA_DIR", dir+" #a", "JOIN_TOKEN", secret+" # new")
	runRelease(t, release.Protocol6, env, secret)
	wantRejected(t, env, `data is in "`+dir+`"`)
	wantRejected(t, env.with("DATA_DIR", dir), "JOIN_TOKEN: ", "comment")
	wantKept(t, fixed, secret)
}

func TestCompatNodeWhoseTokenIsACommentStartsAfterTheFix(t *testing.T) {
	t.Parallel()
	env := valid(t).with("CONFIG_FILE", settingsFile(t, "JOIN_TOKEN= "+placeholder))
	runRelease(t, release.Protocol1, env, placeholder)
	wantRejected(t, env, "JOIN_TOKEN: ", "double quotes")

	runRelease(t, release.Protocol6, env, placeholder)
	record := filepath.Join(env["DATA_DIR"], "literal-settings")
	wantRejected(t, env, "double quotes", "delete "+record)
	must(t, os.Remove(record))
	wantKept(t, env.with("CONFIG_FILE", settingsFile(t, `JOIN_TOKEN="`+placeholder+`"`)), placeholder)
}
