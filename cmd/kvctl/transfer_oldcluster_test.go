package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestTransfersRejectAnOldCluster(t *testing.T) {
	dir := t.TempDir()
	saved := filepath.Join(dir, "saved")
	current := containersBut(t, map[string]http.HandlerFunc{kvwire.PathScan: valueInEachPartition(1)})
	if got := kvctlRun(t, "", "backup", saved, "--endpoints", current); got.code != session.ExitOK {
		t.Fatalf("the backup of a current cluster: %+v", got)
	}

	unexpected := func(_ http.ResponseWriter, r *http.Request) { t.Errorf("an old cluster gets %s %s", r.Method, r.URL) }
	old := containersBut(t, map[string]http.HandlerFunc{
		"/cluster":          reply(fmt.Sprintf(`{"leader":"n1","protocol":%d,"config":{"partition_count":3}}`, protocol.OldestPeer-1)),
		kvwire.PathScan:     unexpected,
		kvwire.PathCut:      unexpected,
		kvwire.PathBatch:    unexpected,
		kvwire.PathMinEpoch: unexpected,
	})
	oldest := containersBut(t, map[string]http.HandlerFunc{ // release 0.0.1 lacks a part of the status
		kvwire.PathPartitionStates: func(w http.ResponseWriter, _ *http.Request) { refuse(w, api.ErrNotFound) },
	})
	for _, args := range [][]string{
		{"backup", filepath.Join(dir, "new")},
		{"backup", filepath.Join(dir, "new"), "--split-transactions"},
		{"restore", saved},
		{"export", filepath.Join(dir, "new.jsonl")},
		{"export", filepath.Join(dir, "new.jsonl"), "--split-transactions"},
		{"import", "-"},
	} {
		for _, addr := range []string{old, oldest} {
			got := kvctlRun(t, "key,value\na,1\n", append(args, "--endpoints", addr)...)
			if got.code != session.ExitError || !strings.Contains(got.stderr, "use the kvctl of the cluster's release, or upgrade the cluster first") {
				t.Errorf("%v: %+v", args, got)
			}
		}
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != 1 {
		t.Errorf("the rejected commands have left files: %v, %v", files, err)
	}
}
