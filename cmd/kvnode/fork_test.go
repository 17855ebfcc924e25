package main

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
)

func TestForkCommand(t *testing.T) {
	dir := t.TempDir()
	fork := func(code int, text string, args ...string) {
		t.Helper()
		var out strings.Builder
		env := environment{"DATA_DIR": dir}
		if got := run(t.Context(), append([]string{"fork", "--name"}, args...), env, &out, &out); got != code || !strings.Contains(out.String(), text) {
			t.Errorf("fork %q: exit code %d and %q, want %d and %q", args, got, &out, code, text)
		}
	}
	fork(exitUsage, "has no clusterkit.json", "staging", dir)
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID: "node-1", HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", DataDir: dir, Bootstrap: true, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := ck.Start(); err != nil {
		t.Fatal(err)
	}
	fork(exitUsage, "in use by another process", "staging", dir)
	if err := ck.Stop(); err != nil {
		t.Fatal(err)
	}
	fork(exitUsage, "needs a name and the copied directories", "staging")
	fork(exitUsage, "invalid option name", dir, dir)
	fork(exitOK, "belongs to the fork staging", "staging", dir)
	fork(exitOK, "use a new --name", "staging", dir)
	for _, bad := range []string{"", "1003", "1.1e15", "18446744073709551615"} {
		fork(exitUsage, "use a fencing token", "staging", "--tokens-above", bad, dir)
	}
	fork(exitOK, "belongs to the fork", "staging", "--tokens-above", "1003.7", dir)
	fork(exitOK, "already forked", "staging", "--tokens-above", "1102810162659335", dir) // the same epoch
}
