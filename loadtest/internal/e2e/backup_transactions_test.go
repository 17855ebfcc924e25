package e2e

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// TestBackupKeepsTheTotalOfTransfers kills a backup after its first partitions, and continues it while
// a node is killed. Transfers between partitions go on all the time.
func TestBackupKeepsTheTotalOfTransfers(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	const accounts = 40
	ctx := within(t, 3*time.Minute)
	from := startCluster(t, ctx, 3, "PARTITION_COUNT=6")
	source := clientOf(t, from, 0)
	for i := range 60 { // The rate limit lets 1 MiB pass at once. The rest takes long enough for a fault.
		_, err := source.Set(ctx, "ballast/"+strconv.Itoa(i), []byte(strings.Repeat(rand.Text(), 2000)))
		must(t, "set", err)
	}
	var transfers atomic.Int64
	var transferring sync.WaitGroup
	load, stop := context.WithCancel(ctx)
	defer transferring.Wait()
	defer stop()
	for worker := range 2 {
		transferring.Go(func() {
			for n := 0; load.Err() == nil; n++ {
				account := func(i int) []byte { return fmt.Appendf(nil, "account/%d", i%accounts) }
				_, err := source.Batch(load,
					api.Command{Op: api.OpIncrement, Key: account(n + worker), Delta: int64(-1 - n)},
					api.Command{Op: api.OpIncrement, Key: account(n + worker + 1 + n%7), Delta: int64(1 + n)})
				if err == nil {
					transfers.Add(1)
				}
				select {
				case <-time.After(10 * time.Millisecond):
				case <-load.Done():
				}
			}
		})
	}
	awaitTransfers := func() {
		goal := transfers.Load() + accounts
		until(t, ctx, "transfers have succeeded", func() bool { return transfers.Load() >= goal })
	}
	dir := filepath.Join(t.TempDir(), "backup")
	// begin starts a backup, and returns when it has finished the given partition.
	begin := func(partition int, rate string) (*exec.Cmd, *strings.Builder) {
		cmd, said := exec.CommandContext(ctx, kvctl, "backup", dir, "--continue", "--rate", rate, "--timeout", "2m", "--endpoints", strings.Join(from.Endpoints(), ",")), new(strings.Builder)
		cmd.Stdout, cmd.Stderr = said, said
		must(t, "start the backup", cmd.Start())
		until(t, ctx, "the backup has made progress", func() bool {
			manifest, _ := os.ReadFile(filepath.Join(dir, "manifest.json"))
			return strings.Contains(string(manifest), fmt.Sprintf("partition-%d-", partition))
		})
		return cmd, said
	}

	awaitTransfers()
	first, _ := begin(0, "64KiB")
	must(t, "kill the backup", first.Process.Kill())
	if first.Wait() == nil {
		t.Fatal("the backup has ended before the interruption")
	}
	awaitTransfers()
	second, said := begin(1, "512KiB")
	status, err := source.Status(ctx)
	must(t, "status", err)
	victim, err := from.Index(status.Partitions[0].Primary)
	must(t, "find the primary", err)
	must(t, "kill the primary", from.Kill9(ctx, victim))
	if err := second.Wait(); err != nil || strings.Contains(said.String(), "copied again") {
		t.Fatalf("the repeated backup: %v\n%s", err, said)
	}
	stop()
	from.Close()

	to := startCluster(t, ctx, 1, "PARTITION_COUNT=2", "REPLICATION_FACTOR=1")
	ctl(t, ctx, to, "restore", dir)
	var found, total int
	for item, err := range clientOf(t, to, 0).Scan(ctx, "account/", client.ScanOptions{}) {
		must(t, "scan", err)
		balance, err := strconv.Atoi(string(item.Data))
		must(t, "read a balance", err)
		found, total = found+1, total+balance
	}
	if found != accounts || total != 0 {
		t.Errorf("the backup has %d accounts with a total of %d, want %d and 0", found, total, accounts)
	}
}
