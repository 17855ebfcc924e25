package main

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

const onStandby = "this node is on standby"

// startUntil runs a node until stop is called, and waits for a line in its log.
func startUntil(t *testing.T, env environment, line string) (log *output, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	log = new(output)
	code := make(chan int, 1)
	go func() { code <- run(ctx, nil, env, log, log) }()
	t.Cleanup(cancel)
	awaitLog(t, log, line, 1)
	return log, func() {
		cancel()
		if got := <-code; got != exitOK {
			t.Errorf("exit code %d:\n%s", got, log)
		}
	}
}

func wantCommand(t *testing.T, env environment, command string) {
	t.Helper()
	var said output
	if code := run(t.Context(), []string{command}, env, &said, &said); code != exitOK {
		t.Fatalf("kvnode %s: exit code %d: %s", command, code, &said)
	}
}

func TestSpareNodeJoinsAndLeavesRepeatedly(t *testing.T) {
	need.Time(t)
	t.Parallel()
	first := valid(t)
	_, stopFirst := start(t, first)
	defer stopFirst()
	spare := valid(t).with("NODE_ID", "spare", "BOOTSTRAP", "false", "JOIN_ADDR", first["HTTP_ADDR"], "STANDBY", "spare")
	decommission := func() {
		t.Helper()
		await.NoError(t, "the decommission", func() error {
			status, answer, err := send(t, first, "", http.MethodPost, "/nodes/spare/decommission?timeout=1s", "")
			if err == nil && (status == http.StatusAccepted || status >= http.StatusMultipleChoices) {
				return fmt.Errorf("%d %s", status, answer)
			}
			return err
		})
	}

	log, stop := startUntil(t, spare, onStandby)
	wantCommand(t, spare, "healthcheck")
	if status, _, err := send(t, spare, "", http.MethodGet, "/readyz", ""); err == nil {
		t.Errorf("on standby, /readyz answers %d", status)
	}
	wantCommand(t, spare, "join")

	// A join cancels a drain.
	awaitAnswer(t, first, http.MethodPost, "/nodes/spare/drain", "")
	wantCommand(t, spare, "join")
	if nodes, err := ask(t, first, "", http.MethodGet, "/nodes", ""); err != nil || strings.Contains(nodes, `"draining":true`) {
		t.Errorf("after the join: %s, %v", nodes, err)
	}

	// This join may be requested before the node has learned of its removal.
	decommission()
	wantCommand(t, spare, "join")
	awaitLog(t, log, onStandby, 2)
	awaitAnswer(t, first, http.MethodGet, "/nodes/spare", "")

	// Without the mark, the node is like one that was removed while it was down.
	decommission()
	awaitLog(t, log, onStandby, 3)
	stop()
	must(t, os.Remove(filepath.Join(spare["DATA_DIR"], removedDir)))
	for range 2 {
		_, stop = startUntil(t, spare.with("STANDBY", "removed"), onStandby)
		stop()
	}
	said := new(output)
	if code := run(t.Context(), nil, spare.with("STANDBY", "off"), said, said); code != exitUsage {
		t.Errorf("without STANDBY: exit code %d: %s", code, said)
	}
}

func TestArchiveKeepsAllFilesAndCompletesAnInterruptedOne(t *testing.T) {
	dir := t.TempDir()
	for _, file := range []string{
		"decommissioned.1/kv/older", "decommissioned/clusterkit.json", "kv/quarantine/writes", "join-request", "join-token", "tls/cert.pem",
	} {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, file)), 0o700))
		must(t, os.WriteFile(filepath.Join(dir, file), nil, 0o600))
	}
	c := config{Standby: standbyRemoved, TLSCertFile: filepath.Join(dir, "tls/cert.pem")}
	c.control.DataDir = dir
	_, err := c.archiveRemoved()
	must(t, err)

	var got []string
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			got = append(got, path)
		}
		return err
	}))
	want := []string{
		"decommissioned.1/kv/older", "decommissioned.2/clusterkit.json", "decommissioned.2/kv/quarantine/writes", "join-request", "join-token", "tls/cert.pem",
	}
	if !slices.Equal(got, want) || c.isRemoved() {
		t.Errorf("the files are %q, want %q; marked as removed: %v", got, want, c.isRemoved())
	}
}

func TestJoinThatFailsLeavesNoRequest(t *testing.T) {
	env := valid(t).with("DATA_DIR", t.TempDir())
	wantRefusal(t, env.with("STANDBY", "true"), nil, exitUsage, "STANDBY", "use off, removed or spare")
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	for mode, want := range map[string]string{"off": "STANDBY is off", "spare": "has not confirmed the join"} {
		var said output
		code := run(interrupted, []string{"join"}, env.with("STANDBY", mode), &said, &said)
		if code == exitOK || !strings.Contains(said.String(), want) || exists(filepath.Join(env["DATA_DIR"], joinRequestFile)) {
			t.Errorf("STANDBY=%s: exit code %d: %s", mode, code, &said)
		}
	}
}
