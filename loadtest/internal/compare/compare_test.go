package compare

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

// sink is a socket that accepts all commands.
type sink struct{ net.Conn }

func (sink) Write(b []byte) (int, error) { return len(b), nil }

// scripted returns a connection to a server that sends replies, and then ends.
func scripted(replies string, needsWait bool) func(string) *conn {
	c := &conn{socket: sink{}, in: bufio.NewReader(strings.NewReader(replies)), needsWait: needsWait}
	return func(string) *conn { return c }
}

func TestOnlyCorrectRepliesCount(t *testing.T) {
	const execBegins = "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n"
	keys := newKeySpace(1, 32)
	valueOf := func(key string) string { return string(appendWord(nil, keys.newValueBuffer().of(key))) }
	var d driver
	d.measuring.Store(true)
	for _, tc := range []struct {
		name      string
		call      caller
		succeeded int
		want      string
	}{
		{"a value", getCaller(keys, 1, scripted(valueOf(keys.at(0)), false)), 1, io.EOF.Error()},
		{"no value", getCaller(keys, 1, scripted("$-1\r\n", false)), 0, errMissing.Error()},
		{"the value of another key", getCaller(keys, 1, scripted(valueOf("other"), false)), 0, errWrongValue.Error()},
		{"a pipeline with an error, then one without", setCaller(keys, 2, scripted("-TRYAGAIN\r\n+OK\r\n+OK\r\n+OK\r\n", false)), 2, "TRYAGAIN"},
		{"two disks, then three", setCaller(keys, 1, scripted("+OK\r\n:1\r\n+OK\r\n:2\r\n", true)), 1, errNotOnDisks.Error()},
		{"a wrong size", dbSizeCaller(scripted(":3\r\n", false)(""), 1), 0, "DBSIZE is 3 for 1 keys"},
		{"a refused transfer, then one that works", multiCaller(newAccounts(2), scripted("+OK\r\n+QUEUED\r\n-CROSSSLOT\r\n-EXECABORT\r\n"+execBegins+":1\r\n:2\r\n", false)), 1, "EXECABORT"},
		{"half a transfer", multiCaller(newAccounts(2), scripted(execBegins+"-ERR no number\r\n:2\r\n", false)), 0, "no number"},
	} {
		got := d.repeat(tc.call)
		if got.measured != tc.succeeded || !strings.Contains(got.firstError.Error(), tc.want) {
			t.Errorf("%s: %d succeeded, error %v; want %d and %s", tc.name, got.measured, got.firstError, tc.succeeded, tc.want)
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
			r.turns[l] = append(r.turns[l], turn{counts: counts{measured: rate, acknowledged: rate}, elapsed: time.Second, serverCPU: 1})
		}
	}
	record(load{kvstore, pipelined, set}, 9000, 1000, 5000)
	record(load{kvstore, oneConnection, set}, 1000, 500, 2000)
	record(load{kvstore, pipelined, get}, 1, 1, 1)
	record(load{kvstore, oneConnection, get}, 1, 1, 1)
	record(load{kvstore, clusterClient, incr}, 100, 100, 100)
	record(load{kvstore, clusterClient, incrByFloat}, 100, 100, 100)
	r.turns[load{kvstore, clusterClient, incrByFloat}][2].add(counts{failed: 7, firstError: errors.New("TRYAGAIN")})
	var b strings.Builder
	if err := r.WriteText(&b); err != nil || !r.Failed() {
		t.Fatalf("error %v, failed %v", err, r.Failed())
	}
	for _, want := range []string{
		"no pipeline 5,000 1,000 5.00 2.00 to 9.00 20.0 100 0.20",
		"on Valkey - - - - - - NOT RUN",
		"on etcd - - - - - - NOT RUN: name an etcd",
		"to INCR 100 100 FAILED -",
		"FAILED kvstore-cluster-INCRBYFLOAT: 7 of 307 operations (2.3 %), first: TRYAGAIN",
	} {
		if !strings.Contains(strings.Join(strings.Fields(b.String()), " "), want) {
			t.Errorf("%q is missing in:\n%s", want, &b)
		}
	}
}
