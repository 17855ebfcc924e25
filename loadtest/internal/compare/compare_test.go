package compare

import (
	"bufio"
	"bytes"
	"compress/flate"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// sink is a socket that accepts all commands.
type sink struct{ net.Conn }

func (sink) Write(b []byte) (int, error) { return len(b), nil }

// scripted returns a connection to a server that sends replies, and then ends.
func scripted(replies string, needsWait bool) func(string) *conn {
	c := &conn{socket: sink{}, in: bufio.NewReader(strings.NewReader(replies)), needsWait: needsWait}
	return func(string) *conn { return c }
}

// untilBroken repeats a caller until its connection ends.
func untilBroken(t *testing.T, call caller) timing.Result {
	t.Helper()
	result, err := timing.Load{Clients: []caller{call}, ToCompletion: true}.Start(t.Context()).Wait()
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestOnlyCorrectRepliesCount(t *testing.T) {
	const execBegins = "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n"
	keys := newKeySpace(1, 32)
	valueOf := func(key string) string { return string(appendWord(nil, keys.newValueBuffer().of(key))) }
	value := valueOf(keys.at(0))
	for _, tc := range []struct {
		name      string
		call      caller
		succeeded int
		want      string
	}{
		{"a value", pipelineCaller(get, keys, 1, scripted(value, false)), 1, io.EOF.Error()},
		{"no value", pipelineCaller(get, keys, 1, scripted("$-1\r\n", false)), 0, errMissing.Error()},
		{"the value of another key", pipelineCaller(get, keys, 1, scripted(valueOf("other"), false)), 0, errWrongValue.Error()},
		{"a pipeline with an error, then one without", pipelineCaller(set, keys, 2, scripted("-TRYAGAIN\r\n+OK\r\n+OK\r\n+OK\r\n", false)), 2, "TRYAGAIN"},
		{"two disks, then three", pipelineCaller(set, keys, 1, scripted("+OK\r\n:1\r\n+OK\r\n:2\r\n", true)), 1, errNotOnDisks.Error()},
		{"a pipeline with a missing key, then one without", pipelineCaller(get, keys, 2, scripted("$-1\r\n"+value+value+value, false)), 2, errMissing.Error()},
		{"an MGET with a wrong value, then one without", mgetCaller(keys, 2, scripted("*2\r\n"+valueOf("other")+value+"*2\r\n"+value+value, false)), 2, errWrongValue.Error()},
		{"an MGET with too few values", mgetCaller(keys, 2, scripted("*1\r\n"+value, false)), 0, "1 values for 2 keys"},
		{"a refused MSET, then one that works", msetCaller(keys, 3, scripted("-TRYAGAIN\r\n+OK\r\n", false)), 3, "TRYAGAIN"},
		{"a refused transfer, then one that works", multiCaller(newAccounts(2), scripted("+OK\r\n+QUEUED\r\n-CROSSSLOT\r\n-EXECABORT\r\n"+execBegins+":1\r\n:2\r\n", false)), 1, "EXECABORT"},
		{"half a transfer", multiCaller(newAccounts(2), scripted(execBegins+"-ERR no number\r\n:2\r\n", false)), 0, "no number"},
	} {
		got := untilBroken(t, tc.call)
		if got.Measured != tc.succeeded || !strings.Contains(got.FirstError.Error(), tc.want) {
			t.Errorf("%s: %d succeeded, error %v; want %d and %s", tc.name, got.Measured, got.FirstError, tc.succeeded, tc.want)
		}
	}
}

func TestTotalMustHold(t *testing.T) {
	for balances, holds := range map[string]bool{"999,1001": true, "999,1000": false, "2000,": false} {
		if err := checkTotal(bytes.Split([]byte(balances), []byte(","))); (err == nil) != holds {
			t.Errorf("%s: %v", balances, err)
		}
	}
}

func TestTableHasMediansAndNoRatioAfterAFailure(t *testing.T) {
	r := newResult(Options{Groups: []string{"pipeline", "valkey", "etcd", "counter"}, Rounds: 3}, 1)
	record := func(l load, rates ...int) {
		for _, rate := range rates {
			r.turns[l] = append(r.turns[l], timing.Result{Totals: timing.Totals{Measured: rate, Acknowledged: rate}, Elapsed: time.Second, ServerCPU: 1})
		}
	}
	record(load{kvstore, pipelined, set}, 9000, 1000, 5000)
	record(load{kvstore, oneConnection, set}, 1000, 500, 2000)
	record(load{kvstore, pipelined, get}, 1, 1, 1)
	record(load{kvstore, oneConnection, get}, 1, 1, 1)
	record(load{kvstore, clusterClient, incr}, 100, 100, 100)
	record(load{kvstore, clusterClient, incrByFloat}, 100, 100, 100)
	r.turns[load{kvstore, clusterClient, incrByFloat}][2].Add(timing.Totals{Failed: 7, FirstError: errors.New("TRYAGAIN")})
	if !r.Failed() {
		t.Error("the result has not failed")
	}
	checkText(t, r,
		"no pipeline 5,000 1,000 5.00 2.00 to 9.00 20.0 100 0.20",
		"on Valkey - - - - - - NOT RUN: requires --valkey",
		"on etcd - - - - - - NOT RUN: requires --etcd",
		"to INCR 100 100 FAILED -",
		"FAILED kvstore-cluster-INCRBYFLOAT: 7 of 307 operations (2.3 %), first: TRYAGAIN")
}

func TestMemoryAndLatencyFollowTheTable(t *testing.T) {
	r := newResult(Options{Groups: []string{memoryGroup, latencyGroup}}, 1)
	r.memory[kvstore] = []timing.Memory{{Resident: 300 << 20, Anonymous: 200 << 20}}
	r.memory[valkey] = []timing.Memory{{Resident: 600 << 20, Anonymous: 500 << 20}}
	for _, d := range []time.Duration{time.Millisecond, 3 * time.Millisecond, 2 * time.Millisecond} {
		l := load{kvstore, goClient, get}
		r.turns[l] = append(r.turns[l], timing.Result{Latency: timing.Summary{P50: d, P999: 10 * d, Max: 100 * d}})
	}
	checkText(t, r,
		"kvstore-go-GET 2ms 20ms 300ms",
		"of kvstore: 300 MiB (300 to 300), 200 MiB without mapped files",
		"kvstore to valkey: 0.50")
}

// checkText reports each wanted text that the result lacks. It ignores the width of columns.
func checkText(t *testing.T, r *Result, wanted ...string) {
	t.Helper()
	var b strings.Builder
	if err := r.WriteText(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range wanted {
		if !strings.Contains(strings.Join(strings.Fields(b.String()), " "), want) {
			t.Errorf("%q is missing in:\n%s", want, &b)
		}
	}
}

func TestBusyKeysAreMeasuredWithOneNumberOfKeys(t *testing.T) {
	for groups, want := range map[string]string{"go busy script latency": "go latency", "busy latency": "", "counter memory": "memory"} {
		if got := GroupsToRepeat(strings.Fields(groups)); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: %q, want %q", groups, got, want)
		}
	}
}

func TestValuesDoNotCompress(t *testing.T) {
	const count, size = 100, 256
	keys := newKeySpace(count, size)
	values := keys.newValueBuffer()
	var compressed bytes.Buffer
	w, err := flate.NewWriter(&compressed, flate.DefaultCompression)
	if err != nil {
		t.Fatal(err)
	}
	for i := range count {
		if _, err := w.Write(values.of(keys.at(i))); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil || compressed.Len() < count*size*3/4 {
		t.Errorf("%d bytes became %d, error %v", count*size, compressed.Len(), err)
	}
}

func TestEachLoadOfTheStoreIsComparedOnceWithTheEarlierProgram(t *testing.T) {
	r := newResult(Options{Groups: []string{"valkey", "plain", "five-nodes"}, Earlier: "kvnode"}, 1)
	seen := map[load]bool{}
	for _, row := range r.rows {
		loads := row.loads()
		kind, isEarlier := loads[1].system.kind()
		if !isEarlier || (load{kind, loads[1].access, loads[1].command}) != loads[0] || kind == valkey || seen[loads[0]] {
			t.Errorf("the row %q compares %v", row.title, loads)
		}
		seen[loads[0]] = true
	}
	if !seen[load{fiveNodes, plainClient, get}] || !seen[load{kvstore, clusterClient, set}] {
		t.Errorf("only %v are compared", seen)
	}
}

func TestSkewedKeys(t *testing.T) {
	const draws = 20_000
	keys := newKeySpace(100_000, 1)
	counts := map[string]int{}
	for range draws {
		counts[keys.skewed()]++
	}
	firstTen := 0
	for i := range 10 {
		firstTen += counts[keys.at(i)]
	}
	if share := float64(firstTen) / draws; share < 0.18 || share > 0.24 || len(counts) < draws/5 {
		t.Errorf("the first ten keys get %.2f of the requests, and %d keys get any", share, len(counts))
	}
}
