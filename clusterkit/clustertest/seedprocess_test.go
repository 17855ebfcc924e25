package clustertest_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// If nodeOptions is set in the environment, this test binary runs one node of
// the documented store.
const nodeOptions = "DOCUMENTED_STORE_OPTIONS"

func init() {
	if encoded := os.Getenv(nodeOptions); encoded != "" {
		if err := runDocumentedStore([]byte(encoded)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
}

func runDocumentedStore(encoded []byte) error {
	var o struct {
		NodeID, HTTPAddr, RaftAddr, JoinAddr, DataDir string
		Bootstrap, InBackground                       bool
	}
	if err := json.Unmarshal(encoded, &o); err != nil {
		return err
	}
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID: o.NodeID, HTTPAddr: o.HTTPAddr, RaftAddr: o.RaftAddr, JoinAddr: o.JoinAddr, DataDir: o.DataDir,
		Bootstrap: o.Bootstrap, ExternalHTTP: true, Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)),
	})
	if err != nil {
		return err
	}
	kv := &DistributedKV{ck: ck, store: map[string]string{}, client: &http.Client{Timeout: 2 * time.Second}}
	ck.OnPartitionChange(kv.hook(o.InBackground))
	l, err := net.Listen("tcp", o.HTTPAddr)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("/", kv)
	mux.HandleFunc("/write", func(w http.ResponseWriter, r *http.Request) {
		if key := r.FormValue("key"); !kv.set(key, "value of "+key) {
			http.Error(w, "not stored", http.StatusServiceUnavailable)
		}
	})
	go func() { _ = http.Serve(l, mux) }()
	if err := ck.Start(); err != nil {
		return err
	}
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	select {
	case <-terminated:
	case <-ck.Done():
	}
	return ck.Stop()
}

// storeProcess is one node that runs as a process.
type storeProcess struct {
	t       *testing.T
	addr    string
	options string
	cmd     *exec.Cmd
}

func (p *storeProcess) start() {
	p.t.Helper()
	p.cmd = exec.Command(os.Args[0])
	p.cmd.Env = append(os.Environ(), nodeOptions+"="+p.options)
	p.cmd.Stderr = p.t.Output()
	if err := p.cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
}

func (p *storeProcess) end(signal os.Signal) {
	if p.cmd.ProcessState == nil {
		_ = p.cmd.Process.Signal(signal)
		_ = p.cmd.Wait() // the error only reports how the process ended
	}
}

// post repeats a request until the response has status 204.
func (p *storeProcess) post(path string) {
	p.t.Helper()
	await.True(p.t, "the end of POST "+path, func() bool {
		resp, err := http.Post("http://"+p.addr+path, "", nil)
		if err != nil {
			return false
		}
		_ = resp.Body.Close()
		return resp.StatusCode == http.StatusNoContent
	})
}

// awaitEmpty waits until a node has no copies.
func (p *storeProcess) awaitEmpty(id string) {
	p.t.Helper()
	await.True(p.t, "a node without copies", func() bool {
		node := struct{ Primaries, Replicas, Learners int }{Primaries: -1}
		return json.Unmarshal([]byte(await.Get(p.addr, "/nodes/"+id)), &node) == nil && node.Primaries+node.Replicas+node.Learners == 0
	})
}

// The documented store, as processes under writes, through a join, a kill -9 of a node
// and its return, a rolling restart, a drain and a decommission.
func TestDocumentedStoreAsProcesses(t *testing.T) {
	need.FullSpeed(t)
	for name, inBackground := range map[string]bool{"copies in the hook": false, "copies with go": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // both tests mostly wait
			nodes := make([]*storeProcess, 4)
			for i := range nodes {
				nodes[i] = &storeProcess{t: t, addr: freeport.Addr(t)}
				join := ""
				if i > 0 {
					join = nodes[0].addr
				}
				options, err := json.Marshal(map[string]any{
					"NodeID": fmt.Sprintf("node-%d", i+1), "HTTPAddr": nodes[i].addr, "RaftAddr": freeport.Addr(t), "JoinAddr": join,
					"DataDir": filepath.Join(t.TempDir(), fmt.Sprint(i)), "Bootstrap": i == 0, "InBackground": inBackground,
				})
				if err != nil {
					t.Fatal(err)
				}
				nodes[i].options = string(options)
				t.Cleanup(func() {
					if nodes[i].cmd != nil {
						nodes[i].end(syscall.SIGKILL)
					}
				})
			}
			for _, p := range nodes[:3] {
				p.start()
			}
			await.Settled(t, nodes[0].addr, 3)

			var mu sync.Mutex
			var acked []string
			var stop atomic.Bool
			var writers sync.WaitGroup
			for client := range 4 {
				writers.Go(func() {
					pace := time.NewTicker(50 * time.Millisecond) // each copy requests each key
					defer pace.Stop()
					for i := 0; !stop.Load(); i++ {
						<-pace.C
						key := fmt.Sprintf("key-%d-%d", client, i)
						resp, err := http.PostForm("http://"+nodes[rand.N(4)].addr+"/write", url.Values{"key": {key}})
						if err != nil {
							continue
						}
						_ = resp.Body.Close()
						if resp.StatusCode == http.StatusOK {
							mu.Lock()
							acked = append(acked, key)
							mu.Unlock()
						}
					}
				})
			}
			nodes[3].start()
			await.Settled(t, nodes[0].addr, 4)
			nodes[1].end(syscall.SIGKILL)
			nodes[1].start()
			await.Settled(t, nodes[1].addr, 4)
			for _, p := range nodes[:2] {
				p.end(syscall.SIGTERM)
				p.start()
				await.Settled(t, p.addr, 4)
			}
			nodes[0].post("/nodes/node-2/drain")
			nodes[0].awaitEmpty("node-2")
			nodes[0].post("/nodes/node-2/undrain")
			nodes[0].post("/nodes/node-3/decommission")
			await.Settled(t, nodes[0].addr, 3)
			stop.Store(true)
			writers.Wait()

			missing := 0
			for _, key := range acked {
				var at struct {
					Primary struct{ IP string }
				}
				if err := json.Unmarshal([]byte(await.Get(nodes[0].addr, "/partitions/key?key="+key)), &at); err != nil {
					t.Fatal(err)
				}
				if await.Get(at.Primary.IP, "/get?key="+key) != "value of "+key {
					missing++
				}
			}
			if t.Logf("%d acknowledged writes", len(acked)); missing > 0 || len(acked) < 100 {
				t.Errorf("%d of %d acknowledged writes are missing at their primary", missing, len(acked))
			}
			http.DefaultClient.CloseIdleConnections()
		})
	}
}
