package scenarios

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// The nodes of this test have the smallest memory budget, so one value is a third of what they can afford
// for a large request. All clients use crowdedNode, which forwards the requests for half of the keys.
const (
	crowdedNode = "node-1"
	largeBytes  = 1_500_000
	smallBytes  = 600_000
	// A slow client transfers slowPiece every slowTick, which is 400 kB/s.
	slowPiece = 40_000
	slowTick  = 100 * time.Millisecond
)

// rawAPI speaks one protocol on a bare connection, so that the test decides when each byte moves.
type rawAPI struct {
	name string
	addr string
	// valueBytes is the size of the values. The binary protocol has no large requests.
	valueBytes int
	// open, if set, prepares a new connection.
	open func(conn net.Conn) error
	set  func(key string, value []byte) []byte
	get  func(key string) []byte
	// receive reads one response, and returns an error unless it reports success.
	receive func(in *bufio.Reader) error
}

var rawAPIs = []rawAPI{
	{
		name: "HTTP", addr: kvtest.HTTPAddr(crowdedNode), valueBytes: largeBytes, receive: receiveHTTP,
		set: func(key string, value []byte) []byte { return httpRequest(http.MethodPut, key, value) },
		get: func(key string) []byte { return httpRequest(http.MethodGet, key, nil) },
	},
	{
		name: "Redis", addr: kvtest.RedisAddr(crowdedNode), valueBytes: largeBytes, receive: receiveRedis,
		set: func(key string, value []byte) []byte {
			return fmt.Appendf(nil, "*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(key), key, len(value), value)
		},
		get: func(key string) []byte { return fmt.Appendf(nil, "GET %s\r\n", key) },
	},
	{
		name: "binary", addr: kvtest.HTTPAddr(crowdedNode), valueBytes: smallBytes, open: openBinary, receive: receiveBinary,
		set: func(key string, value []byte) []byte {
			return binaryRequest(api.Command{Op: api.OpSet, Key: []byte(key), Value: value})
		},
		get: func(key string) []byte { return binaryRequest(api.Command{Op: api.OpGet, Key: []byte(key)}) },
	},
}

func httpRequest(method, key string, body []byte) []byte {
	return fmt.Appendf(nil, "%s %s%s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", method, kvwire.PathKV, key, crowdedNode, len(body), body)
}

func receiveHTTP(in *bufio.Reader) error {
	response, err := http.ReadResponse(in, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusBadRequest {
		return errors.New(response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

func receiveRedis(in *bufio.Reader) error {
	line, err := in.ReadString('\n')
	if err != nil || line == "+OK\r\n" {
		return err
	}
	var length int
	if _, err := fmt.Sscanf(line, "$%d", &length); err != nil {
		return errors.New(line)
	}
	_, err = in.Discard(length + len("\r\n"))
	return err
}

// These are the frames of package binaryconn.
const (
	frameBytes      = 32 << 10
	frameRequest    = 1
	frameInParts    = 0x80
	frameUnfinished = 0x40
)

type frameHeader struct {
	Kind byte
	ID   uint64
	Size uint32
}

func openBinary(conn net.Conn) error {
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s: %s\r\n\r\n",
		binaryconn.Path, crowdedNode, binaryconn.Protocol, kvwire.HeaderLarge, kvwire.LargeAsk)
	return receiveHTTP(bufio.NewReader(conn))
}

func binaryRequest(command api.Command) (frames []byte) {
	body := binary.LittleEndian.AppendUint32([]byte{0}, uint32(requestTimeout.Milliseconds()))
	body = message.AppendRequest(body, message.FromBatch(api.Batch{Commands: []api.Command{command}}))
	parts := slices.Collect(slices.Chunk(body, frameBytes))
	for i, part := range parts {
		header := frameHeader{Kind: frameRequest | frameInParts, ID: 1, Size: uint32(len(part))}
		if i < len(parts)-1 {
			header.Kind |= frameUnfinished
		}
		frames, _ = binary.Append(frames, binary.LittleEndian, header)
		frames = append(frames, part...)
	}
	return frames
}

func receiveBinary(in *bufio.Reader) error {
	var body bytes.Buffer
	for {
		var header frameHeader
		if err := binary.Read(in, binary.LittleEndian, &header); err != nil {
			return err
		}
		if _, err := io.CopyN(&body, in, int64(header.Size)); err != nil {
			return err
		}
		if header.Kind&frameUnfinished == 0 {
			_, err := message.DecodeResponse(body.Bytes())
			return err
		}
	}
}

// errStalled is the result of a client that stops on purpose.
var errStalled = errors.New("the client has stalled")

// conduct is how a client transfers one request and its response.
type conduct func(conn net.Conn, request []byte, receive func(*bufio.Reader) error) error

func prompt(conn net.Conn, request []byte, receive func(*bufio.Reader) error) error {
	if _, err := conn.Write(request); err != nil {
		return err
	}
	return receive(bufio.NewReader(conn))
}

func sendSlowly(conn net.Conn, request []byte, receive func(*bufio.Reader) error) error {
	for piece := range slices.Chunk(request, slowPiece) {
		if _, err := conn.Write(piece); err != nil {
			return err
		}
		<-time.After(slowTick)
	}
	return receive(bufio.NewReader(conn))
}

// stallAfter sends at most some bytes of the request, and reads nothing.
func stallAfter(sent int) conduct {
	return func(conn net.Conn, request []byte, _ func(*bufio.Reader) error) error {
		_, err := conn.Write(request[:min(sent, len(request))])
		return errors.Join(err, errStalled)
	}
}

// slowLink passes on slowPiece bytes in each tick.
type slowLink struct {
	conn net.Conn
	left int
}

func (l *slowLink) Read(p []byte) (int, error) {
	if l.left == 0 {
		<-time.After(slowTick)
		l.left = slowPiece
	}
	n, err := l.conn.Read(p[:min(len(p), l.left)])
	l.left -= n
	return n, err
}

func readSlowly(conn net.Conn, request []byte, receive func(*bufio.Reader) error) error {
	if _, err := conn.Write(request); err != nil {
		return err
	}
	return receive(bufio.NewReader(&slowLink{conn: conn}))
}

// crowd is many clients that behave alike, and start together.
type crowd struct {
	name    string
	clients int
	writes  bool
	conduct conduct
	// succeeds is set if all of them must get their response.
	succeeds bool
	// isSteady is set if they transfer enough to keep their Redis connections, however many they are.
	isSteady bool
	// delay is how long one request of another client may take meanwhile.
	delay time.Duration
	// queues is set if some of them first wait for the memory of the others. The node needs a little more than a
	// second to recognize a slow client, and that time begins only when the client has its memory.
	queues bool
}

// A node disconnects a stalled client after two seconds. So that is what one may cost the others, if there are
// more of them than fit into the memory.
const (
	noDelay      = 100 * time.Millisecond
	crowdedDelay = 2500 * time.Millisecond
)

var crowds = []crowd{
	{name: "a few slow senders", clients: 6, writes: true, conduct: sendSlowly, succeeds: true, delay: noDelay, queues: true},
	{name: "a few slow readers", clients: 6, conduct: readSlowly, succeeds: true, delay: noDelay},
	{name: "slow senders", clients: 200, writes: true, conduct: sendSlowly, isSteady: true, delay: crowdedDelay},
	{name: "stalled senders", clients: 200, writes: true, conduct: stallAfter(smallBytes - 1000), delay: crowdedDelay},
	{name: "senders of only a length", clients: 200, writes: true, conduct: stallAfter(200), delay: noDelay},
	{name: "slow readers", clients: 200, conduct: readSlowly, delay: crowdedDelay},
	{name: "stalled readers", clients: 200, conduct: stallAfter(smallBytes), delay: crowdedDelay},
	{name: "a burst of writes", clients: 30, writes: true, conduct: prompt, succeeds: true, delay: crowdedDelay},
	{name: "a burst of reads", clients: 100, conduct: prompt, succeeds: true, delay: crowdedDelay},
}

func TestASlowClientDelaysOnlyItself(t *testing.T) {
	tested := crowds
	if need.FewCases() {
		tested = crowds[:1]
	}
	for _, crowd := range tested {
		for _, protocol := range rawAPIs {
			t.Run(crowd.name+"/"+protocol.name, func(t *testing.T) {
				run(t, oneCopy(memory.MinBudget), func(t *testing.T, w *world) {
					w.settle()
					keys := []string{w.World("node-1").OwnKey(), w.World("node-2").OwnKey()}
					finish := crowd.start(w, protocol, keys)
					must(t, "wait", sleep.For(t.Context(), 1500*time.Millisecond))
					if crowd.queues && protocol.valueBytes == largeBytes { // a smaller value has arrived by now
						recognized := time.After(time.Second)
						w.checkPromptClients(keys, time.Second)
						<-recognized
					}
					w.checkPromptClients(keys, crowd.delay)
					finish()
				})
			})
		}
	}
}

// connect opens a connection that is ready for requests.
func (a rawAPI) connect(w *world) net.Conn {
	conn := testworld.Connect(w.t, w.Dial, a.addr)
	if a.open != nil {
		must(w.t, "open", a.open(conn))
	}
	return conn
}

// start starts the clients, half of them on each key. finish ends them, and checks their results.
func (c crowd) start(w *world, protocol rawAPI, keys []string) (finish func()) {
	value := make([]byte, protocol.valueBytes)
	var requests [][]byte
	for _, key := range keys {
		key = "{" + key + "}crowd"
		request := protocol.set(key, value)
		if !c.writes {
			must(w.t, "set", prompt(protocol.connect(w), request, protocol.receive))
			request = protocol.get(key)
		}
		requests = append(requests, request)
	}

	staysConnected := c.isSteady && protocol.name == "Redis"
	isExcused := func(err error) bool {
		return asksForHTTP(err) || staysConnected && strings.Contains(err.Error(), "has waited too long")
	}
	var conns []net.Conn
	var clients sync.WaitGroup
	var failure atomic.Pointer[error]
	for i := range c.clients {
		conn := protocol.connect(w)
		conns = append(conns, conn)
		clients.Go(func() {
			if err := c.conduct(conn, requests[i%len(requests)], protocol.receive); err != nil && !isExcused(err) {
				failure.Store(&err)
			}
		})
	}
	return func() {
		if c.succeeds || staysConnected {
			clients.Wait()
			if err := failure.Load(); err != nil {
				w.t.Errorf("a client of the crowd has failed: %v", *err)
			}
		}
		for _, conn := range conns {
			conn.Close()
		}
		clients.Wait()
	}
}

// asksForHTTP reports whether a binary connection has rejected a request that the Go client would retry at
// once over HTTP.
func asksForHTTP(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Details["reason"] == kvwire.ReasonLarge
}

// checkPromptClients writes and reads small and large values in all APIs, each within a time.
func (w *world) checkPromptClients(keys []string, limit time.Duration) {
	check := func(what string, request func() error) {
		began := time.Now()
		err := request()
		if took := time.Since(began); err != nil || took > limit {
			w.t.Errorf("%s has taken %v: %v", what, took, err)
		}
	}
	ctx := w.t.Context()
	kv := w.Client(crowdedNode)
	for i, size := range []int{largeBytes, smallBytes, smallBytes, largeBytes} {
		key := keys[i/2]
		value := make([]byte, size)
		for _, protocol := range rawAPIs[:2] {
			conn := protocol.connect(w)
			what := fmt.Sprintf("of %d bytes over %s", size, protocol.name)
			check("a write "+what, func() error { return prompt(conn, protocol.set(key, value), protocol.receive) })
			check("a read "+what, func() error { return prompt(conn, protocol.get(key), protocol.receive) })
		}
		what := fmt.Sprintf("of %d bytes by the Go client", size)
		check("a write "+what, func() error {
			_, err := kv.Set(ctx, key, value)
			return err
		})
		check("a read "+what, func() error {
			_, err := kv.Get(ctx, key)
			return err
		})
	}
}
