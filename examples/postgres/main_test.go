//go:build unix

package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
)

// TestMain lets the test binary run as a node.
func TestMain(m *testing.M) {
	if os.Getenv("RUN_AS_NODE") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

type node struct {
	id, addr, raftAddr, databaseURL string
	process                         *exec.Cmd
	ended                           chan struct{}
}

type cluster struct {
	t     *testing.T
	dir   string
	nodes []*node
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) start(n *node) {
	log, err := os.CreateTemp(c.dir, n.id)
	must(c.t, err)
	process := exec.Command(os.Args[0])
	process.Dir, process.Stdout, process.Stderr = c.dir, log, log
	process.Env = append(process.Environ(), "RUN_AS_NODE=1", "NODE_ID="+n.id, "HTTP_ADDR="+n.addr, "RAFT_ADDR="+n.raftAddr,
		"DATABASE_URL="+n.databaseURL, "JOIN_ADDR="+c.nodes[0].addr+","+c.nodes[1].addr+","+c.nodes[2].addr)
	must(c.t, process.Start())
	ended := make(chan struct{})
	n.process, n.ended = process, ended
	go func() {
		_ = process.Wait()
		close(ended)
	}()
	c.t.Cleanup(func() {
		_ = process.Process.Kill()
		<-ended
		must(c.t, log.Close())
		text, _ := os.ReadFile(log.Name())
		if c.t.Failed() || strings.Contains(string(text), "DATA RACE") {
			c.t.Errorf("%s\n%s", filepath.Base(log.Name()), text)
		}
	})
}

func (n *node) kill() {
	_ = n.process.Process.Kill()
	<-n.ended
}

func (c *cluster) awaitExit(n *node, code int) {
	c.t.Helper()
	select {
	case <-n.ended:
	case <-time.After(2 * time.Minute):
		c.t.Fatal(n.id, "still runs")
	}
	if got := n.process.ProcessState.ExitCode(); got != code {
		c.t.Fatalf("%s has ended with code %d, want %d", n.id, got, code)
	}
}

// request returns the status 0 if there is no answer.
func (n *node) request(method, path, body string) (status int, answer string) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, method, "http://"+n.addr+path, strings.NewReader(body))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(text)
}

func (c *cluster) partitions(ask *node) []clusterkit.Partition {
	var answer struct{ Partitions []clusterkit.Partition }
	await.NoError(c.t, "the partitions", func() error {
		return json.Unmarshal([]byte(await.Get(ask.addr, "/partitions")), &answer)
	})
	return answer.Partitions
}

func (c *cluster) open(n *node) *sql.DB {
	db, err := sql.Open("postgres", n.databaseURL)
	must(c.t, err)
	c.t.Cleanup(func() { must(c.t, db.Close()) })
	return db
}

// awaitOnlyOwnRows waits until the node's database has no row of a partition that has moved away.
func (c *cluster) awaitOnlyOwnRows(n, ask *node) {
	db := c.open(n)
	await.NoError(c.t, n.id+" to delete what has moved away", func() error {
		for _, p := range c.partitions(ask) {
			var rows int
			must(c.t, db.QueryRow(`SELECT count(*) FROM entries WHERE partition_id = $1`, p.ID).Scan(&rows))
			if _, member := p.MemberOf(n.id); !member && rows > 0 {
				return fmt.Errorf("it has %d rows of %s", rows, p.ID)
			}
		}
		return nil
	})
}

// oldKeys returns keys of one partition, enough for several batches.
func oldKeys(partitions int) (keys []string) {
	for i := 0; len(keys) < 210; i++ {
		if key := fmt.Sprint("old-", i); topology.PartitionOf(topology.HashXX64, key, partitions) == 0 {
			keys = append(keys, key)
		}
	}
	return keys
}

func TestNoAcknowledgedWriteIsLost(t *testing.T) {
	server := realserver.StartPostgres(t)
	c := &cluster{t: t, dir: t.TempDir()}
	for i := 1; i <= 4; i++ {
		id := fmt.Sprint("node-", i)
		c.nodes = append(c.nodes, &node{id: id, addr: freeport.Addr(t), raftAddr: freeport.Addr(t), databaseURL: server.NewDatabase(id)})
	}
	first, second, third, fourth := c.nodes[0], c.nodes[1], c.nodes[2], c.nodes[3]
	c.start(first)
	c.start(second)
	c.start(third)
	await.Settled(t, first.addr, 3)

	const deleted = "(deleted)"
	want := map[string]string{"%ff%00": "\x00\xff", "empty": "", "large": strings.Repeat("x", maxValueBytes)}
	for _, key := range oldKeys(len(c.partitions(first))) {
		want[key] = key
	}
	for key, value := range want {
		await.True(t, "the write of "+key, func() bool {
			status, _ := first.request(http.MethodPut, "/kv/"+key, value)
			return status == http.StatusOK
		})
	}
	if status, answer := second.request(http.MethodPut, "/kv/large", want["large"]+"x"); status != http.StatusBadRequest {
		t.Errorf("a value past the limit gets %d %s", status, answer)
	}

	// Each key is written twice, and every third one is then deleted.
	var acknowledged atomic.Int64
	writing, stop := context.WithTimeout(t.Context(), 10*time.Minute)
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for i := 0; writing.Err() == nil; i++ {
			key, method, value := fmt.Sprint("key-", i/2), http.MethodPut, fmt.Sprint(i)
			if i%6 == 5 {
				method, value = http.MethodDelete, deleted
			}
			if status, _ := c.nodes[i%4].request(method, "/kv/"+key, value); status == http.StatusOK {
				want[key] = value
				acknowledged.Add(1)
			} else {
				delete(want, key) // it may have either value
			}
			<-time.After(20 * time.Millisecond)
		}
	})
	awaitWrites := func(when string) {
		goal := acknowledged.Load() + 20
		await.True(t, "writes "+when, func() bool { return acknowledged.Load() >= goal })
	}

	c.start(fourth)
	await.Settled(t, first.addr, 4)
	awaitWrites("after the join")
	for _, n := range c.nodes {
		c.awaitOnlyOwnRows(n, first)
	}

	second.kill()
	await.True(t, "the failover", func() bool {
		return !slices.ContainsFunc(c.partitions(first), func(p clusterkit.Partition) bool { return p.Primary == second.id })
	})
	awaitWrites("without node-2")
	c.start(second)
	await.Settled(t, second.addr, 4)

	if status, answer := fourth.request(http.MethodPost, "/nodes/node-1/decommission", ""); status/100 != 2 {
		t.Fatal(status, answer)
	}
	c.awaitExit(first, 0)
	await.Settled(t, fourth.addr, 3)
	c.awaitOnlyOwnRows(first, fourth)

	// node-3 loses its database, and the others continue without it. Then it may not start on an empty one.
	server.DropDatabase(third.id)
	await.True(t, "a warning that names node-3", func() bool {
		return strings.Contains(await.Get(fourth.addr, "/health/detailed?survey"), "node-3 is failing")
	})
	awaitWrites("without node-3")
	third.kill()
	server.NewDatabase(third.id)
	c.start(third)
	c.awaitExit(third, 1)
	stop()
	writer.Wait()

	for key, value := range want {
		var status int
		var got string
		await.True(t, "an answer for "+key, func() bool {
			status, got = fourth.request(http.MethodGet, "/kv/"+key, "")
			return status == http.StatusOK || status == http.StatusNotFound
		})
		if status == http.StatusNotFound {
			got = deleted
		}
		if got != value {
			t.Errorf("%s is %.20q, want %.20q", key, got, value)
		}
	}
	// Reads show only the primaries. Both remaining databases must have every key.
	for _, n := range []*node{second, fourth} {
		db := c.open(n)
		for key, value := range want {
			var got string
			err := db.QueryRow(`SELECT CASE WHEN deleted THEN $2 ELSE value END FROM entries WHERE key = $1`,
				[]byte(strings.ReplaceAll(key, "%ff%00", "\xff\x00")), []byte(deleted)).Scan(&got)
			if err != nil || got != value {
				t.Errorf("in the database of %s, %s is %.20q, want %.20q: %v", n.id, key, got, value, err)
			}
		}
	}
	t.Logf("%d writes were acknowledged during the changes, and %d keys were checked", acknowledged.Load(), len(want))
}

func TestDatabase(t *testing.T) {
	url := realserver.StartPostgres(t).NewDatabase("node")
	db, err := openDatabase(t.Context(), url, "store-1", false)
	must(t, err)
	defer db.close()
	if _, err := openDatabase(t.Context(), url, "store-2", false); err == nil || !strings.Contains(err.Error(), "another data directory") {
		t.Errorf("a second node opens the database: %v", err)
	}
}
