//go:build unix && bench

package libraries_test

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

var asWriteNode = flag.String("write-node", "", "run as a node with this writeSpec in JSON")

// writeSpec describes a process of the write benchmark.
type writeSpec struct {
	ID, HTTPAddr, RaftAddr, JoinAddr, DataDir string
	Kind, Place                               string
	Partitions                                int
	// Mode is "Replicate", "DB" or "GroupCommit".
	Mode string
}

// TestWriteThroughput compares DB.Write with Replicate and an endpoint, in alternating runs. Each run has
// three new processes. HTTP clients write random keys through all of them.
func TestWriteThroughput(t *testing.T) {
	for _, load := range []struct {
		kind                string
		partitions, writers int
	}{{"bbolt", 16, 64}, {"bbolt", 16, 1}, {"bbolt", 64, 64}, {"bbolt", 16, 640}, {"PostgreSQL", 16, 64}} {
		t.Run(fmt.Sprintf("%s,%d partitions,%d writers", load.kind, load.partitions, load.writers), func(t *testing.T) {
			newPlace := placesFor(t, load.kind)
			modes := []string{"Replicate", "DB"}
			if load.kind == "bbolt" {
				modes = append(modes, "GroupCommit")
			}
			rates := map[string][]float64{}
			for _, mode := range timing.Alternate(cmp.Or(*rounds, 5), modes...) {
				t.Run(mode, func(t *testing.T) {
					spec := writeSpec{Kind: load.kind, Partitions: load.partitions, Mode: mode}
					rates[mode] = append(rates[mode], writeRate(t, startWriteNodes(t, spec, newPlace), load.writers))
				})
			}
			name := fmt.Sprintf("%s, %d partitions, %d writers: ", load.kind, load.partitions, load.writers)
			for _, mode := range modes[1:] {
				for i := range min(len(rates[mode]), len(rates["Replicate"])) {
					results.Compare(name+mode, rates[mode][i], "writes/s", "Replicate", rates["Replicate"][i])
				}
			}
		})
	}
}

func startWriteNodes(t *testing.T, spec writeSpec, newPlace func() string) (addrs []string) {
	addrs = []string{freeport.Addr(t), freeport.Addr(t), freeport.Addr(t)}
	for i, addr := range addrs {
		spec.ID, spec.HTTPAddr, spec.RaftAddr = fmt.Sprint("node-", i+1), addr, freeport.Addr(t)
		spec.JoinAddr, spec.DataDir, spec.Place = strings.Join(addrs, ","), t.TempDir(), newPlace()
		encoded, err := json.Marshal(spec)
		must(t, err)
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestWriteNode$", "-write-node", string(encoded))
		must(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() })
	}
	await.Settled(t, addrs[0], len(addrs))
	return addrs
}

// writeRate returns the acknowledged writes per second, after a warm-up.
func writeRate(t *testing.T, addrs []string, writers int) float64 {
	var writes timing.Load
	for range writers {
		// Plain connections leave more processor time to the nodes than an http.Client.
		conn, err := net.Dial("tcp", addrs[rand.IntN(len(addrs))])
		must(t, err)
		defer conn.Close()
		writes.Clients = append(writes.Clients, putter(conn))
	}
	result, err := writes.For(t.Context(), time.Second, 4*time.Second)
	must(t, err)
	if errors.Is(result.FirstError, timing.ErrBroken) {
		t.Error(result.FirstError)
	}
	if result.Failed > 0 {
		t.Log(result.Failed, "writes have failed:", result.FirstError)
	}
	return result.Rate()
}

// putter returns a client that writes random keys over a connection.
func putter(conn net.Conn) timing.Client {
	const keys = 100_000
	value := strings.Repeat("x", 256)
	responses := bufio.NewReader(conn)
	return func() (int, error) {
		fmt.Fprintf(conn, "PUT /kv/key-%d HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", rand.IntN(keys), len(value), value)
		resp, err := http.ReadResponse(responses, nil)
		if err != nil {
			return 1, fmt.Errorf("%w: %w", timing.ErrBroken, err)
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return 1, errors.New(resp.Status)
		}
		return 1, nil
	}
}

// TestWriteNode is the main function of a process.
func TestWriteNode(t *testing.T) {
	if *asWriteNode == "" {
		t.Skip("it needs -write-node")
	}
	var spec writeSpec
	must(t, json.Unmarshal([]byte(*asWriteNode), &spec))
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID: spec.ID, HTTPAddr: spec.HTTPAddr, RaftAddr: spec.RaftAddr, JoinAddr: spec.JoinAddr, DataDir: spec.DataDir,
		Bootstrap: spec.ID == "node-1", Config: &clusterkit.Config{PartitionCount: spec.Partitions},
	})
	must(t, err)
	put := newPut(t, ck, spec)
	ck.HandleFunc("PUT /kv/{key}", func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(r.Body)
		if err == nil {
			err = put(w, r, clusterkit.Item{Key: r.PathValue("key"), Value: value})
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	must(t, clusterkit.Run(t.Context(), ck))
}

type putFunc func(http.ResponseWriter, *http.Request, clusterkit.Item) error

func newPut(t *testing.T, ck *clusterkit.ClusterKit, spec writeSpec) putFunc {
	if spec.Mode == "GroupCommit" {
		store, err := boltstorage.Open(filepath.Join(spec.Place, "items.db"), boltstorage.PurgeTombstones)
		must(t, err)
		db := clusterkit.NewDB(ck, store.Storage())
		db.GroupCommit(store.StoreAll)
		return putWithDB(db)
	}
	storage, err := storages[spec.Kind](spec.Place)
	must(t, err)
	if spec.Mode == "DB" {
		return putWithDB(clusterkit.NewDB(ck, storage))
	}
	return putWithReplicate(ck, storage)
}

func putWithDB(db *clusterkit.DB) putFunc {
	return func(_ http.ResponseWriter, r *http.Request, item clusterkit.Item) error {
		return db.Write(r.Context(), item)
	}
}

func putWithReplicate(ck *clusterkit.ClusterKit, storage clusterkit.Storage) putFunc {
	type write struct {
		PartitionID string
		Item        clusterkit.Item
	}
	ck.CopyPartitions(storage)
	endpoint := clusterkit.NewEndpoint(ck, "write", func(ctx context.Context, w write) (struct{}, error) {
		return struct{}{}, storage.Store(ctx, w.PartitionID, []clusterkit.Item{w.Item})
	})
	return func(w http.ResponseWriter, r *http.Request, item clusterkit.Item) error {
		p, err := ck.GetPartition(item.Key)
		if err != nil {
			return err
		}
		if !ck.IsPrimary(p) {
			ck.Forward(w, r, p)
			return nil
		}
		return ck.Replicate(r.Context(), p, func(ctx context.Context, node *clusterkit.Node, version clusterkit.Version) error {
			_, err := endpoint.Call(ctx, node, write{p.ID, clusterkit.Item{Key: item.Key, Value: item.Value, Version: version}})
			return err
		})
	}
}
