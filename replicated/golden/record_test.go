//go:build compat

// Package golden records the directories of an application on each release of package replicated:
//
//	go test -tags compat -timeout 1h ./replicated/golden
//
// It needs GNU tar, and replaces the archives in replicatedreader/testdata.
package golden

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

func TestRecord(t *testing.T) {
	for _, r := range release.Since(1) {
		t.Run(r.Number, func(t *testing.T) {
			binary := release.BuildAgainst(t, r.Commit, "testdata/ledger/main.go")
			t.Run("stopped", func(t *testing.T) { recordStopped(t, binary, r.Number+"-stopped") })
			t.Run("killed", func(t *testing.T) { recordKilled(t, binary, r.Number+"-killed") })
		})
	}
}

// recordStopped keeps two replicas of each partition. The third node joins after the logs were
// trimmed, so it copies snapshots, and the others release replicas. The nodes stop in turn, under load.
func recordStopped(t *testing.T, binary, name string) {
	nodes := harness.AddApp(t, nil, binary, "REPLICATION_FACTOR=2")
	nodes = harness.AddApp(t, nodes, binary, "REPLICATION_FACTOR=2")
	nodehttp.AwaitSettled(t, nodes[0].Addr, 2)
	l := startLoad(t, nodes)
	l.await(100)
	l.fillSegments()
	nodes = harness.AddApp(t, nodes, binary, "REPLICATION_FACTOR=2")
	nodehttp.AwaitSettled(t, nodes[0].Addr, 3)
	l.await(200)
	for _, n := range nodes {
		n.End(syscall.SIGTERM)
	}
	archive(t, name, nodes, l.stop())
}

// recordKilled keeps three replicas. The first node outlives the others, so it logs commands that
// are never committed. The others then continue without it, and are killed under load.
func recordKilled(t *testing.T, binary, name string) {
	nodes, _ := harness.StartApps(t, binary, "REPLICATION_FACTOR=3")
	l := startLoad(t, nodes)
	l.await(100)
	l.fillSegments()
	l.await(100)
	kill(nodes[1:])
	_ = sleep.For(t.Context(), 300*time.Millisecond) // no response shows that the primaries have appended
	kill(nodes[:1])
	nodes[1].Start()
	nodes[2].Start()
	l.await(300)
	kill(nodes[1:])
	archive(t, name, nodes, l.stop())
}

func kill(nodes []*harness.App) {
	var killing sync.WaitGroup
	for _, n := range nodes {
		killing.Go(func() { n.End(syscall.SIGKILL) })
	}
	killing.Wait()
}

// history is what the only client of an account knows.
type history struct {
	// Acknowledged is the response to the last accepted booking.
	Acknowledged json.RawMessage
	// InDoubt is the amount of the next booking, which has got no response.
	InDoubt int

	responses atomic.Int64
}

const accounts = 20

type load struct {
	t       *testing.T
	addrs   []string
	cancel  context.CancelFunc
	clients sync.WaitGroup
	// padded is how many more commands are padded to nearly 1 MiB.
	padded    atomic.Int64
	histories map[string]*history
}

func startLoad(t *testing.T, nodes []*harness.App) *load {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	l := &load{t: t, cancel: cancel, histories: map[string]*history{}}
	for _, n := range nodes {
		l.addrs = append(l.addrs, n.Addr)
	}
	for i := range accounts {
		account := fmt.Sprint("account-", i)
		h := &history{}
		l.histories[account] = h
		l.clients.Go(func() { l.book(ctx, account, i, h) })
	}
	t.Cleanup(func() { l.stop() })
	return l
}

// book sends the bookings of one account. Every fifth is rejected, and every third is sent twice.
func (l *load) book(ctx context.Context, account string, node int, h *history) {
	for n := 1; ctx.Err() == nil; n++ {
		h.InDoubt = n
		if n%5 == 0 {
			h.InDoubt = -1_000_000_000
		}
		body := fmt.Sprint(h.InDoubt)
		if l.padded.Add(-1) >= 0 {
			body += strings.Repeat("\x00", 1_000_000)
		}
		path := fmt.Sprintf("/book/%s/%d", account, n)
		status, response := l.post(ctx, node, path, body)
		if status == 0 {
			return
		}
		if status == http.StatusOK {
			h.Acknowledged = response
		}
		h.InDoubt = 0
		h.responses.Add(1)
		if n%3 == 0 {
			l.post(ctx, node, path, fmt.Sprint(n))
		}
		_ = sleep.For(ctx, 20*time.Millisecond)
	}
}

// post retries a request until it is accepted or rejected. The status is 0 if the load has ended first.
func (l *load) post(ctx context.Context, node int, path, body string) (status int, response []byte) {
	for ; ctx.Err() == nil; node++ {
		resp, err := http.Post("http://"+l.addrs[node%len(l.addrs)]+path, "text/plain", strings.NewReader(body))
		if err == nil {
			response, err = io.ReadAll(resp.Body)
			resp.Body.Close()
		}
		if err == nil && (resp.StatusCode == http.StatusOK || resp.StatusCode == http.StatusConflict) {
			return resp.StatusCode, response
		}
		_ = sleep.For(ctx, 30*time.Millisecond)
	}
	return 0, nil
}

// await waits for about this many responses, with an equal share for each account.
func (l *load) await(responses int64) {
	goals := map[*history]int64{}
	for _, h := range l.histories {
		goals[h] = h.responses.Load() + responses/accounts
	}
	for h, goal := range goals {
		await.True(l.t, "responses", func() bool { return h.responses.Load() >= goal })
	}
}

// fillSegments writes more than two segments of the WAL, so that the first is recycled.
func (l *load) fillSegments() {
	l.padded.Store(60)
	l.await(200)
}

func (l *load) stop() map[string]*history {
	l.cancel()
	l.clients.Wait()
	return l.histories
}

func archive(t *testing.T, name string, nodes []*harness.App, histories map[string]*history) {
	dir := t.TempDir()
	text, err := json.MarshalIndent(histories, "", " ")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "accounts.json"), text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	args := []string{
		"--create", "--file", "../../replicatedreader/testdata/" + name + ".tar.gz", "--use-compress-program", "gzip -9n",
		"--sparse", "--hole-detection=raw", "--owner=0", "--group=0", "--numeric-owner", "-C", dir, "accounts.json",
	}
	for i, n := range nodes {
		args = append(args, "-C", n.Dir, fmt.Sprint("node-", i+1))
	}
	if out, err := exec.CommandContext(t.Context(), "tar", args...).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
}
