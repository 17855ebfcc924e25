package e2e

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// TestExportKeepsTheTotalOfTransfers exports accounts in two databases, beside transfers between partitions.
func TestExportKeepsTheTotalOfTransfers(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	const accounts = 40
	ctx := within(t, 3*time.Minute)
	c := startCluster(t, ctx, 1, "PARTITION_COUNT=16", "REPLICATION_FACTOR=1")
	load, stop := context.WithCancel(ctx)
	var transferring sync.WaitGroup
	defer transferring.Wait()
	defer stop()
	var transfers [2]atomic.Int64
	for i, database := range []int{0, 7} {
		bank := clientOf(t, c, 0).Database(database)
		transferring.Go(func() {
			account := func(i int) []byte { return fmt.Appendf(nil, "account/%d", i%accounts) }
			for n := 0; load.Err() == nil; n++ {
				_, err := bank.Batch(load,
					api.Command{Op: api.OpIncrement, Key: account(n), Delta: int64(-1 - n)},
					api.Command{Op: api.OpIncrement, Key: account(n + 1 + n%7), Delta: int64(1 + n)},
					api.Command{Op: api.OpSet, Key: []byte("other"), Value: []byte("0")})
				if err == nil {
					transfers[i].Add(1)
				}
			}
		})
	}
	until(t, ctx, "all accounts exist", func() bool { return min(transfers[0].Load(), transfers[1].Load()) >= 2*accounts })

	for arguments, want := range map[string]int{
		"all.jsonl":                          2*accounts + 2,
		"all.csv":                            2*accounts + 2,
		"some.jsonl --prefix account/":       2 * accounts,
		"one.csv --db 7":                     accounts + 1,
		"few.jsonl --db 0 --prefix account/": accounts,
	} {
		args := strings.Fields(arguments)
		file := filepath.Join(t.TempDir(), args[0])
		said := backups{t, ctx, nil}.run(c, append([]string{"export", file}, args[1:]...)...)
		values := exportedValues(t, file)
		total := 0
		for _, value := range values {
			balance, err := strconv.Atoi(strings.Replace(value, "%2D", "-", 1))
			must(t, "read a balance", err)
			total += balance
		}
		if len(values) != want || total != 0 || strings.Contains(said, "half a transaction") {
			t.Errorf("%s: %d keys with a total of %d, want %d and 0\n%s", arguments, len(values), total, want, said)
		}
	}
}

// exportedValues returns the values in a file with CSV or JSON Lines, as they are written there.
func exportedValues(t *testing.T, file string) (values []string) {
	content, err := os.ReadFile(file)
	must(t, "read the export", err)
	if filepath.Ext(file) == ".csv" {
		rows, err := csv.NewReader(strings.NewReader(string(content))).ReadAll()
		must(t, "read CSV", err)
		column := slices.Index(rows[0], "value")
		for _, row := range rows[1:] {
			values = append(values, row[column])
		}
		return values
	}
	for line := range strings.Lines(string(content)) {
		var row struct{ Value string }
		must(t, "read JSON", json.Unmarshal([]byte(line), &row))
		values = append(values, row.Value)
	}
	return values
}
