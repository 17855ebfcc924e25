package bulk

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

func TestSpoolReturnsTheLastRecordOfEachKeyAndLeavesNoFile(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	var s Spool
	defer s.Close()
	const rows = 2000
	random, want := rand.New(rand.NewPCG(1, 2)), map[string]Record{}
	for line := range rows {
		r := Record{Key: strconv.Itoa(random.IntN(rows / 2)), Value: bytes.Repeat([]byte{byte(line)}, 1<<random.IntN(16)), Line: line, TTL: time.Duration(line % 2)}
		if r.TTL == 0 {
			r.Expires = time.UnixMilli(int64(line)).UTC()
		}
		if err := s.Add(r); err != nil {
			t.Fatal(err)
		}
		want[r.Key] = r
	}
	latest, replaced := 0, 0
	for r, err := range s.Latest(func(Record) { replaced++ }) {
		if latest++; err != nil || !reflect.DeepEqual(r, want[r.Key]) {
			t.Fatalf("%v, %v; want %v", r, err, want[r.Key])
		}
	}
	if latest != len(want) || replaced != rows-latest {
		t.Errorf("%d records and %d replaced ones for %d keys", latest, replaced, len(want))
	}
	if files, _ := os.ReadDir(dir); len(files) > 0 {
		t.Errorf("a killed process would leave %v", files)
	}
}

// numbered returns n records with values of one size, and counts those that were taken.
func numbered(n, size int, taken *int) Records {
	value := make([]byte, size)
	return func(yield func(Record, error) bool) {
		for *taken = 0; *taken < n && yield(Record{Key: strconv.Itoa(*taken), Value: value}, nil); {
			*taken++
		}
	}
}

func TestBatchesFitTheLimitsOfTheClusterAndOfMemory(t *testing.T) {
	for _, partitions := range []int{1, 16, topology.MaxPartitions} {
		for _, size := range []int{0, 5000, 1<<20 - 1} {
			var taken, sent int
			err := inBatches(numbered(3000, size, &taken), partitions, func(b batch) error {
				seen, n := map[int]bool{}, len(b.records)
				for _, r := range b.records {
					seen[topology.PartitionOf(topology.HashCRC16Slots, r.Key, partitions)] = true
				}
				if len(seen) != 1 || n > kvwire.MaxLoadParts || n*size > 1<<20 || (taken-sent-1)*size > windowBytes {
					t.Fatalf("a batch has %d values of %d bytes in %d partitions, and %d are waiting", n, size, len(seen), taken-sent)
				}
				sent += n
				return nil
			})
			if err != nil || sent != 3000 {
				t.Errorf("%d records were sent: %v", sent, err)
			}
		}
	}
}

func TestDecide(t *testing.T) {
	now, one := time.UnixMilli(1e12), []byte("1")
	stored := func(ttl time.Duration) api.Result {
		return api.Result{Found: true, Value: one, TTL: ttl.Milliseconds()}
	}
	inAnHour := Record{Value: one, Expires: now.Add(time.Hour)}
	for _, tc := range []struct {
		name            string
		record          Record
		state           api.Result
		want, overwrite Outcome
	}{
		{"new and empty", Record{}, api.Result{}, Created, Created},
		{"equal", Record{Value: one}, stored(0), Unchanged, Unchanged},
		{"another value", Record{}, stored(0), Kept, Overwritten},
		{"gains an expiry", inAnHour, stored(0), Kept, Overwritten},
		{"loses its expiry", Record{Value: one}, stored(time.Hour), Kept, Overwritten},
		{"another expiry", inAnHour, stored(time.Minute), Kept, Overwritten},
		{"shifted by latency", inAnHour, stored(time.Hour + 20*time.Millisecond), Unchanged, Unchanged},
		{"shifted by a failover", inAnHour, stored(time.Hour + 8*time.Second), Unchanged, Overwritten},
		{"lifetime of an earlier import", Record{Value: one, TTL: time.Hour}, stored(time.Minute), Unchanged, Overwritten},
		{"held lock", Record{Key: kvwire.LockKey("a")}, api.Result{Found: true, Value: []byte("1099511627778"), TTL: 60_000}, Locked, Locked},
		{"expiring counter named like a lock", Record{Key: kvwire.LockKey("a")}, stored(time.Minute), Kept, Overwritten},
		{"only named like a lock", Record{Key: kvwire.LockKey("a")}, stored(0), Kept, Overwritten},
	} {
		if a, b := decide(tc.record, tc.state, now, false), decide(tc.record, tc.state, now, true); a != tc.want || b != tc.overwrite {
			t.Errorf("%s: %d and %d, want %d and %d", tc.name, a, b, tc.want, tc.overwrite)
		}
	}
}

// fakeCluster returns a cluster of one partition. Its node sends what answer returns.
func fakeCluster(t *testing.T, answer func(*http.Request) (json.Marshaler, api.Code)) *Cluster {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, code := answer(r); code == "" {
			json.NewEncoder(w).Encode(body)
		} else {
			w.WriteHeader(code.Status())
			json.NewEncoder(w).Encode(api.ErrorBody{Error: api.Errorf(code, "refused")})
		}
	}))
	t.Cleanup(node.Close)
	c, err := client.New(client.Config{Endpoints: []string{node.Listener.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &Cluster{Partitions: 1, OutlastLarge: readOnce, client: c}
}

func TestScanReturnsEachKeyOnceWhenItsSnapshotEnds(t *testing.T) {
	var requests atomic.Int32
	items := []api.ScanItem{{Key: []byte("a")}, {Key: []byte("b")}, {Key: []byte("c")}}
	c := fakeCluster(t, func(*http.Request) (json.Marshaler, api.Code) {
		switch requests.Add(1) {
		case 1:
			return api.ScanAnswer{Items: items[:2], Cursor: "next"}, ""
		case 2:
			return nil, api.CodeSnapshotGone
		default:
			return api.ScanAnswer{Items: items}, ""
		}
	})
	keys := ""
	if err := c.Scan(t.Context(), 0, "", func(r Record) error { keys += r.Key; return nil }); err != nil || keys != "abc" {
		t.Errorf("%q, %v", keys, err)
	}
}

func TestWriteSplitsBatchesForAClusterWithAnotherHash(t *testing.T) {
	c := fakeCluster(t, func(r *http.Request) (json.Marshaler, api.Code) {
		var b api.Batch
		if json.NewDecoder(r.Body).Decode(&b) == nil && len(b.Commands) > 1 {
			return nil, api.CodeBadRequest
		}
		return api.BatchAnswer{Results: make([]api.Result, 1)}, ""
	})
	if counts, err := c.Write(t.Context(), numbered(7, 1, new(int)), WriteOptions{}); err != nil || counts != (Counts{Created: 7}) {
		t.Errorf("%v, %v", counts, err)
	}
}

func TestOneRejectedKeyDoesNotStopTheOthers(t *testing.T) {
	for _, code := range []api.Code{api.CodeTooLarge, api.CodeBadRequest, api.CodeConditionFailed} {
		c := fakeCluster(t, func(r *http.Request) (json.Marshaler, api.Code) {
			var b api.Batch
			if r.URL.Path == kvwire.PathLoad || json.NewDecoder(r.Body).Decode(&b) != nil {
				return nil, api.CodeConflict
			}
			for _, command := range b.Commands {
				if command.Op == api.OpSet && string(command.Key) == "3" {
					return nil, code
				}
			}
			return api.BatchAnswer{Results: make([]api.Result, len(b.Commands))}, ""
		})
		records := func(yield func(Record, error) bool) {
			for offset := range 2 {
				part := &Part{Type: valuetype.List, Elements: []collection.Element{{[]byte("a")}}, Offset: offset, Length: 2}
				if !yield(Record{Key: "list", Part: part}, nil) {
					return
				}
			}
			numbered(7, 1, new(int))(yield)
		}
		counts, err := c.Write(t.Context(), records, WriteOptions{})
		if err == nil || !strings.Contains(err.Error(), "2 failed") || counts != (Counts{Created: 6}) {
			t.Errorf("%s: %v, %v", code, counts, err)
		}
	}
}
