package clustertest_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// DistributedKV is the store from the project's documentation. Set is an exact
// copy of the code there.
type DistributedKV struct {
	ck    *clusterkit.ClusterKit
	store map[string]string
	mu    sync.RWMutex

	client *http.Client
}

func (kv *DistributedKV) Set(key, value string) error {
	// Step 1: Get partition
	partition, err := kv.ck.GetPartition(key)
	if err != nil {
		return err
	}

	// Step 2: Get nodes
	primary := kv.ck.GetPrimary(partition)
	replicas := kv.ck.GetReplicas(partition)

	// Step 3: Send to primary
	if kv.ck.IsPrimary(partition) {
		// I'm the primary - store locally
		kv.mu.Lock()
		kv.store[key] = value
		kv.mu.Unlock()
	} else {
		// Forward to primary
		kv.httpPost(primary, key, value)
	}

	// Step 4: Send to replicas
	if kv.ck.IsReplica(partition) {
		// I'm a replica - store locally
		kv.mu.Lock()
		kv.store[key] = value
		kv.mu.Unlock()
	}

	// Forward to other replicas
	for _, replica := range replicas {
		if replica.ID != kv.ck.GetMyNodeID() {
			kv.httpPost(&replica, key, value)
		}
	}

	return nil
}

// errNotStored aborts a Set when one of its requests fails.
var errNotStored = errors.New("not stored")

// httpPost is not shown in the documentation. If a request fails, the write is
// not acknowledged.
func (kv *DistributedKV) httpPost(node *clusterkit.Node, key, value string) {
	if node == nil {
		panic(errNotStored)
	}
	resp, err := kv.client.PostForm("http://"+node.IP+"/set", url.Values{"key": {key}, "value": {value}})
	if err != nil {
		panic(errNotStored)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		panic(errNotStored)
	}
}

// set reports whether Set has acknowledged the write within one second, the
// limit of a request: see GetPartition.
func (kv *DistributedKV) set(key, value string) (acknowledged bool) {
	began := time.Now()
	defer func() {
		if r := recover(); r != nil && r != any(errNotStored) {
			panic(r)
		}
	}()
	return kv.Set(key, value) == nil && time.Since(began) < time.Second
}

// ServeHTTP answers the requests of the other nodes.
func (kv *DistributedKV) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := r.FormValue("key")
	switch r.URL.Path {
	case "/set":
		partition, err := kv.ck.GetPartition(key)
		if err != nil || !kv.ck.IsPrimary(partition) && !kv.ck.IsReplica(partition) {
			http.Error(w, "not here", http.StatusConflict)
			return
		}
		kv.mu.Lock()
		kv.store[key] = r.FormValue("value")
		kv.mu.Unlock()
	case "/get":
		kv.mu.RLock()
		defer kv.mu.RUnlock()
		_, _ = io.WriteString(w, kv.store[key])
	case "/keys":
		keys := []string{}
		kv.mu.RLock()
		for key := range kv.store {
			if p, err := kv.ck.GetPartition(key); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
				break
			} else if p.ID == r.FormValue("partition") {
				keys = append(keys, key)
			}
		}
		kv.mu.RUnlock()
		_ = json.NewEncoder(w).Encode(keys)
	default:
		kv.ck.Handler().ServeHTTP(w, r)
	}
}

// httpGet is not shown in the documentation. It returns nil if the node does
// not respond.
func (kv *DistributedKV) httpGet(url string) []byte {
	for range 10 {
		resp, err := kv.client.Get(url)
		if err != nil {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err == nil && resp.StatusCode == http.StatusOK {
			return body
		}
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

func (kv *DistributedKV) copyPartitionData(partitionID string, fromNode *clusterkit.Node) {
	// 1. Fetch all keys for this partition from the source node
	var keys []string
	_ = json.Unmarshal(kv.httpGet(fmt.Sprintf("http://%s/keys?partition=%s", fromNode.IP, partitionID)), &keys)

	// 2. Copy each key
	for _, key := range keys {
		value := kv.httpGet(fmt.Sprintf("http://%s/get?key=%s", fromNode.IP, key))
		kv.mu.Lock()
		if _, newer := kv.store[key]; !newer {
			kv.store[key] = string(value)
		}
		kv.mu.Unlock()
	}
}

// hook returns the hook from the documentation, in one of its two forms.
func (kv *DistributedKV) hook(inBackground bool) func(string, *clusterkit.Node, *clusterkit.Node) {
	return func(partitionID string, copyFrom *clusterkit.Node, copyTo *clusterkit.Node) {
		myNodeID := kv.ck.GetMyNodeID()

		// Only act if I'm the target node
		if copyTo == nil || copyTo.ID != myNodeID {
			return
		}

		// Copy data from source node
		if copyFrom != nil {
			if inBackground {
				go kv.copyPartitionData(partitionID, copyFrom)
			} else {
				kv.copyPartitionData(partitionID, copyFrom)
			}
		}
	}
}

// latency delays requests, so that faults happen while they are in flight.
type latency struct{ http.RoundTripper }

func (l latency) RoundTrip(r *http.Request) (*http.Response, error) {
	time.Sleep(rand.N(10 * time.Millisecond))
	return l.RoundTripper.RoundTrip(r)
}

// seedCluster is a cluster of DistributedKV under load.
type seedCluster struct {
	*clustertest.Cluster
	mu      sync.Mutex
	nodes   map[string]*DistributedKV
	acked   map[string]bool
	stop    context.CancelFunc
	writers sync.WaitGroup
}

func newSeedCluster(t *testing.T, inBackground bool) *seedCluster {
	s := &seedCluster{nodes: map[string]*DistributedKV{}, acked: map[string]bool{}}
	networks := map[string]clusterkit.Network{}
	s.Cluster = clustertest.New(t, clustertest.Config{
		Cluster: clusterkit.Config{PartitionCount: 8},
		Options: func(o *clusterkit.Options) {
			o.ExternalHTTP, o.Logger = true, slog.New(slog.DiscardHandler)
			networks[o.NodeID] = o.Network
		},
		Prepare: func(ck *clusterkit.ClusterKit) {
			network := networks[ck.GetMyNodeID()]
			transport := latency{&http.Transport{DialContext: network.DialContext, MaxIdleConnsPerHost: 8}}
			kv := &DistributedKV{ck: ck, store: map[string]string{}, client: &http.Client{Transport: transport, Timeout: 2 * time.Second}}
			ck.OnPartitionChange(kv.hook(inBackground))
			l, err := network.Listen("tcp", ck.Self().IP)
			if err != nil {
				t.Fatal(err)
			}
			server := &http.Server{Handler: kv}
			go func() { _ = server.Serve(l) }()
			t.Cleanup(func() {
				_ = server.Close()
				time.Sleep(5 * time.Second) // its connections linger
			})
			s.mu.Lock()
			defer s.mu.Unlock()
			s.nodes[ck.GetMyNodeID()] = kv
		},
	})
	return s
}

func (s *seedCluster) node(id string) *DistributedKV {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nodes[id]
}

// write writes through all nodes until end is closed. Each key is written once.
func (s *seedCluster) write() {
	ctx, cancel := context.WithCancel(context.Background())
	s.stop = cancel
	for client := range 4 {
		s.writers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				nodes := s.Nodes()
				id := nodes[rand.N(len(nodes))].GetMyNodeID()
				key := fmt.Sprintf("key-%d-%d", client, i)
				if s.node(id).set(key, "value of "+key) {
					s.mu.Lock()
					s.acked[key] = true
					s.mu.Unlock()
				}
				time.Sleep(rand.N(20 * time.Millisecond))
			}
		})
	}
}

// check stops the writers, and checks that the primary has every acknowledged
// write.
func (s *seedCluster) check(t *testing.T) {
	t.Helper()
	s.stop()
	s.writers.Wait()
	s.WaitHealthy()
	missing := 0
	for key := range s.acked {
		kv := s.node(s.WaitPrimary(key))
		kv.mu.RLock()
		if kv.store[key] != "value of "+key {
			missing++
		}
		kv.mu.RUnlock()
	}
	if missing > 0 || len(s.acked) < 100 {
		t.Errorf("%d of %d acknowledged writes are missing at their primary", missing, len(s.acked))
	}
	t.Logf("%d acknowledged writes", len(s.acked))
}

// The documented store loses no acknowledged write, although nodes fail one
// after the other.
func TestDocumentedStoreLosesNothing(t *testing.T) {
	for name, inBackground := range map[string]bool{"copies in the hook": false, "copies with go": true} {
		for event, change := range map[string]func(t *testing.T, s *seedCluster){
			"join": func(t *testing.T, s *seedCluster) {
				s.Add("node-4")
				s.WaitReady()
			},
			"kill a primary": func(t *testing.T, s *seedCluster) {
				id := s.WaitPrimary("key")
				s.Kill(id)
				time.Sleep(rand.N(3 * time.Second))
				s.Restart(id)
				s.WaitReady()
			},
			"rolling restart": func(t *testing.T, s *seedCluster) {
				for _, id := range []string{"node-1", "node-2", "node-3"} {
					s.Stop(id)
					s.Restart(id)
					s.WaitReady()
					s.WaitHealthy()
				}
			},
			"drain": func(t *testing.T, s *seedCluster) {
				s.Add("node-4")
				s.WaitReady()
				s.WaitHealthy()
				if err := s.Node("node-2").Drain(context.Background(), "node-1"); err != nil {
					t.Errorf("drain: %v", err)
				}
			},
			"decommission": func(t *testing.T, s *seedCluster) {
				s.Add("node-4")
				s.WaitReady()
				s.WaitHealthy()
				if err := s.Node("node-2").Decommission(context.Background(), "node-3"); err != nil {
					t.Errorf("decommission: %v", err)
				}
				s.Kill("node-3")
			},
		} {
			if need.FewCases() && (event != "rolling restart" || !inBackground) {
				continue
			}
			t.Run(name+"/"+event, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newSeedCluster(t, inBackground)
					s.WaitHealthy()
					s.write()
					time.Sleep(time.Second)
					change(t, s)
					time.Sleep(2 * time.Second)
					s.WaitHealthy()
					time.Sleep(time.Second / 2)
					s.check(t)
				})
			})
		}
	}
}
