//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLocalClusterPassesOnAllowFlush(t *testing.T) {
	dir := t.TempDir()
	node := filepath.Join(dir, "kvnode")
	if err := os.WriteFile(node, []byte("#!/bin/sh\necho \"$ALLOW_FLUSH,$ZONE\" >\"$0.env\"\nexit 1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"ALLOW_FLUSH": "true", "ZONE": "a"}
	args := []string{"cluster", "--kvnode", node, "--dir", filepath.Join(dir, "data"), "--nodes", "1", "--http-port", "0", "--resp-port", "0", "--raft-port", "0"}
	var stdout, stderr strings.Builder
	run(t.Context(), args, func(name string) string { return env[name] }, &stdout, &stderr)
	if got, err := os.ReadFile(node + ".env"); string(got) != "true,\n" {
		t.Errorf("the node got %q, want only ALLOW_FLUSH: %v\n%s", got, err, &stderr)
	}
}
