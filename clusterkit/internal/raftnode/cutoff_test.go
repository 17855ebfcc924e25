package raftnode

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestRaftLogWithoutItsEndIsRefused(t *testing.T) {
	dir := t.TempDir()
	s, err := OpenStore(dir, func(error) {}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Close(), os.Truncate(filepath.Join(dir, "raft.db"), 4*int64(os.Getpagesize()))); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenStore(dir, func(error) {}, hclog.NewNullLogger()); err == nil || !strings.Contains(err.Error(), "lacks its end") {
		t.Errorf("the error is %v", err)
	}
}
