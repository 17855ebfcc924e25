//go:build compat

package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

func TestCompatUpgradedNodeKeepsItsValues(t *testing.T) {
	t.Parallel()
	old := release.Build(t, release.Protocol1, "cmd/kvnode")
	create := func(t *testing.T, env environment, token string) {
		cmd, log := process(t, old, env)
		must(t, cmd.Start())
		awaitLog(t, log, "node is listening", 1)
		status(t, env, token)
		must(t, cmd.Process.Signal(syscall.SIGTERM))
		must(t, cmd.Wait())
	}
	t.Run("settings", func(t *testing.T) {
		t.Parallel()
		dir := filepath.Join(t.TempDir(), "data")
		env := valid(t).with("DATA_DIR", "", "ZONE", "a # left",
			"CONFIG_FILE", settingsFile(t, "JOIN_TOKEN= "+placeholder, `DATA_DIR="`+dir+`" # fast`, "CLUSTER_NAME='prod'", `NODE_NAME="one`))
		create(t, env, placeholder)
		for _, renamed := range []bool{false, false, true} {
			if renamed {
				must(t, os.Rename(dir+`" # fast`, dir))
			}
			log, stop := start(t, env.with("BOOTSTRAP", ""))
			words := map[string]bool{"JOIN_TOKEN or": true, "ZONE:": true, "CLUSTER_NAME:": true, "DATA_DIR:": !renamed, "paste": false}
			answer := status(t, env, placeholder)
			// The node writes its log in the background.
			for word, want := range words {
				if want {
					awaitLog(t, log, word, 1)
				}
			}
			stop()
			for _, said := range []string{answer, log.String()} {
				for word, want := range words {
					if strings.Contains(said, word) != want {
						t.Errorf("mentions %q: %v, want %v: %s", word, !want, want, said)
					}
				}
			}
		}
	})
	t.Run("octal numbers and backslashes", func(t *testing.T) {
		t.Parallel()
		const token = secret + `\\$x`
		env := valid(t).with("PARTITION_COUNT", "010", "CONFIG_FILE", settingsFile(t, "CLEANUP_KEYS_PER_SECOND=0100", `JOIN_TOKEN="`+token+`"`))
		create(t, env, token)
		for range 2 {
			_, stop := start(t, env)
			for _, want := range []string{"PARTITION_COUNT=8", "CLEANUP_KEYS_PER_SECOND=64", "JOIN_TOKEN or"} {
				if got := status(t, env, token); !strings.Contains(got, want) {
					t.Errorf("no warning with %q: %s", want, got)
				}
			}
			stop()
		}
	})
	t.Run("token file that is then replaced", func(t *testing.T) {
		t.Parallel()
		const literal, next = placeholder + "\n" + secret, "the-next-token-of-the-cluster"
		env := valid(t).with("JOIN_TOKEN_FILE", settingsFile(t, literal))
		create(t, env, literal)
		log, stop := start(t, env)
		defer stop()
		for i, step := range []struct {
			file, token string
			warns       bool
		}{
			{literal + "," + next, literal, true},
			{next + "," + literal, literal + "," + next, true},
			{placeholder + "\n" + next, next, false},
		} {
			must(t, os.Rename(settingsFile(t, step.file), env["JOIN_TOKEN_FILE"]))
			awaitLog(t, log, "token replaced", i+1)
			if got := status(t, env, step.token); strings.Contains(got, "JOIN_TOKEN") != step.warns {
				t.Errorf("step %d: %s", i, got)
			}
		}
	})
}
