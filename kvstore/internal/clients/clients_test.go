package clients

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// socket is a connection from an address.
type socket struct {
	net.Conn
	from string
}

func (s *socket) RemoteAddr() net.Addr { return &net.UnixAddr{Name: s.from} }

func (*socket) Close() error { return nil }

func newMonitor() (*Monitor, *strings.Builder) {
	log := new(strings.Builder)
	m := New(Options{Node: "node-1", Logger: slog.New(slog.NewTextHandler(log, nil))})
	m.SetThreshold(time.Second)
	return m, log
}

// wait makes a request that waits for a follower.
func wait(conn *Conn, key string, d time.Duration) {
	var r Request
	r.Begin(conn, Identity{API: api.APIHTTP, User: "ann", Name: "etl\x1b[2J\xff"})
	r.Trace.Name(trace.Subject{Op: "set", Key: []byte(key), Partition: 12})
	r.Transferred(100, 2)
	<-time.After(d)
	r.Trace.Add(trace.Cause{Kind: trace.Follower, Node: "node-3"}, d)
	r.End("", nil)
}

func TestLogLineExplainsTheRequestAndStaysOneLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, log := newMonitor()
		conn := m.Open(&socket{from: "10.0.0.7:4000"})
		wait(conn, "below the threshold", 999*time.Millisecond)
		for range 3 {
			go wait(conn, "a\nlevel=ERROR\u202e", 1500*time.Millisecond)
		}
		wait(conn, "later", 3*time.Second)

		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		const want = `msg="slow request" op=set partition=12 took=1.5s err=<nil> waits="follower node-3 1.5s" api=http client=10.0.0.7:4000 ` +
			`user=ann name="etl\x1b[2J?" db=0 key="a\nlevel=ERROR\u202e" request_bytes=100 response_bytes=2 skipped=0`
		if len(lines) != 2 || !strings.HasSuffix(lines[0], want) || !strings.HasSuffix(lines[1], "skipped=2") {
			t.Errorf("the log has:\n%s", log)
		}
	})
}

func TestRequestsBelowTheThresholdDisplaceNoSlowOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := newMonitor()
		conn := m.Open(&socket{from: "10.0.0.7:4000"})
		wait(conn, strings.Repeat("k", 1000), time.Second)
		for i := range 2 * keptRequests {
			wait(conn, fmt.Sprint(i), 100*time.Millisecond)
			wait(conn, "fast", 99*time.Millisecond)
		}
		m.SetThreshold(0)
		wait(conn, "unrecorded", time.Hour)

		slow, below := m.SlowRequests()
		if len(slow) != 1 || len(slow[0].Key) != kvwire.MaxSlowKeyBytes || !slow[0].Truncated {
			t.Errorf("the slow requests are %+v", slow)
		}
		if len(below) != keptRequests || string(below[0].Key) != "128" || string(below[keptRequests-1].Key) != "255" {
			t.Errorf("%d requests are below the threshold: %+v", len(below), below[0])
		}
	})
}

func TestAFloodOfSlowRequestsDisplacesTheWorstOnlyAfterAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := newMonitor()
		conn := m.Open(&socket{from: "10.0.0.7:4000"})
		wait(conn, "stall", time.Minute)
		for range 5 * keptRequests {
			wait(conn, "flood", time.Second)
		}
		if slow, _ := m.SlowRequests(); len(slow) != 2*keptRequests || string(slow[0].Key) != "stall" {
			t.Errorf("there are %d slow requests, and the oldest is %+v", len(slow), slow[0])
		}
		<-time.After(2 * worstAge)
		if slow, _ := m.SlowRequests(); len(slow) != keptRequests {
			t.Errorf("later, there are %d slow requests", len(slow))
		}
	})
}

func TestFastRequestAllocatesNothing(t *testing.T) {
	m, _ := newMonitor()
	m.SetThreshold(time.Hour)
	conn := m.Open(&socket{from: "10.0.0.7:4000"})
	r := new(Request)
	allocations := testing.AllocsPerRun(100, func() {
		*r = Request{}
		r.Begin(conn, Identity{API: api.APIHTTP, Name: strings.Repeat("=", 100)})
		r.Trace.Name(trace.Subject{Op: "get"})
		r.Transferred(10, 10)
		r.End("", nil)
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

// forRequest returns the usage of one request.
func forRequest(op string, work time.Duration) (u Usage) {
	u.addRequest(op, work)
	return u
}

func ranking(tally Tally) string {
	var rows []string
	for _, sender := range tally.Ranking() {
		row := tally[sender]
		rows = append(rows, fmt.Sprintf("%s/%s/%s/%d", sender.Address, sender.User, row.Op, row.Connections))
	}
	return strings.Join(rows, " ")
}

func TestPoolIsOneClientAndARunawayConnectionStandsOut(t *testing.T) {
	m, _ := newMonitor()
	redis := Identity{API: api.APIRedis}
	for port := range 100 {
		m.Open(&socket{from: fmt.Sprint("10.0.0.1:", port)}).Add(redis, forRequest("get", time.Millisecond))
	}
	runaway := m.Open(&socket{from: "10.0.0.1:999"})
	for range 10 {
		runaway.Add(redis, forRequest("ping", time.Microsecond))
		runaway.Add(redis, forRequest("ping", time.Microsecond))
		runaway.Add(redis, forRequest("keys", 90*time.Millisecond))
	}
	for port := range 3 { // a client that connects for each request
		conn := m.Open(&socket{from: fmt.Sprint("[::1]:", port)})
		conn.Add(Identity{API: api.APIHTTP}, Usage{Received: 8 << 20, Op: "set", Lead: 1})
		conn.Close()
	}
	proxy := m.Open(&socket{from: "10.0.0.2:1"})
	proxy.Add(Identity{API: api.APIHTTP, User: "ann"}, forRequest("scan", 2*time.Millisecond))
	proxy.Add(Identity{API: api.APIHTTP, User: "bob"}, forRequest("get", time.Millisecond))

	const want = "10.0.0.1:999//keys/1 ::1//set/3 10.0.0.1//get/100 10.0.0.2/ann/scan/1 10.0.0.2:1/bob/get/1"
	if got := ranking(m.TakeUsage().ByClient()); got != want {
		t.Errorf("the ranking is\n%s, want\n%s", got, want)
	}
	if again := m.TakeUsage(); len(again) != 0 {
		t.Errorf("usage counts twice: %s", ranking(again))
	}
}

func TestChangingNamesTakeBoundedMemoryAndHideNoExpensiveClient(t *testing.T) {
	m, _ := newMonitor()
	conn := m.Open(&socket{from: "10.0.0.1:1"})
	conn.Add(Identity{API: api.APIHTTP, User: "ann"}, forRequest("scan", time.Second))
	for i := range 3 * maxSettled {
		conn.Add(Identity{API: api.APIHTTP, Name: fmt.Sprint(i)}, forRequest("get", time.Microsecond))
	}
	tally := m.TakeUsage()
	if len(tally) > maxSettled+1 || tally.Ranking()[0].User != "ann" {
		t.Errorf("%d rows, the first of which is %+v", len(tally), tally.Ranking()[0])
	}
}

func TestFilterSelectsOnlyClientsThatMatchAllFields(t *testing.T) {
	m, _ := newMonitor()
	m.Open(&socket{from: "10.0.0.1:1"}) // another node
	m.Open(&socket{from: "10.0.0.1:2"}).Add(Identity{API: api.APIRedis, User: "ann", Name: "etl"}, Usage{})
	m.Open(&socket{from: "10.0.0.1:22"}).Add(Identity{API: api.APIHTTP, User: "bob", Name: "etl\xff"}, Usage{})
	m.Open(&socket{from: "10.0.0.11:2"}).Add(Identity{API: api.APIBinary, User: "ann"}, Usage{})
	for filter, want := range map[api.ClientFilter]int{
		{Address: "10.0.0.1"}:              2,
		{Address: "10.0.0.1:2"}:            1,
		{Address: "10.0.0.1:1"}:            0,
		{User: "ann"}:                      2,
		{Address: "10.0.0.1", User: "ann"}: 1,
		{Name: "etl"}:                      1,
		{Name: "etl?"}:                     1,
		{Name: "etl", User: "bob"}:         0,
	} {
		if got := len(m.Matching(filter, nil)); got != want {
			t.Errorf("%+v selects %d connections, want %d", filter, got, want)
		}
	}
}
