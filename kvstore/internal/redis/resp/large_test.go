package resp

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// littleMemory are limits that a test reaches with few bytes.
var littleMemory = func() limits.Request {
	lowered := limits.ForData(2 << 20)
	lowered.Node = "a"
	return lowered
}()

const littleMemoryHint = "; a has lower limits than usual because it has little memory: raise its MEMORY_BUDGET"

func withLittleMemory(o *Options) {
	o.Admission = admission.New(admission.Config{Limits: &littleMemory})
	o.MaxMemory = 12 << 20
}

// Together, the commands exceed both the pool and the other memory for clients.
func TestClientsWithLargeCommandsTakeTurns(t *testing.T) {
	need.Time(t)
	value := strings.Repeat("0123456789", 200_000)
	part := value[:500_000]
	sent := encode("ECHO "+value) + encode("MULTI") + strings.Repeat(encode("ECHO "+part), 4) + encode("EXEC") + encode("PING")
	want := bulk(value) + "+OK\r\n" + strings.Repeat("+QUEUED\r\n", 4) + "*4\r\n" + strings.Repeat(bulk(part), 4) + "+PONG\r\n"
	eachWithTLS(t, func(t *testing.T, listen listener, dial dialer) {
		server, addr := serve(t, listen, newStore(), withLittleMemory)
		var clients sync.WaitGroup
		for range 6 {
			c := dial(t, addr)
			c.want("PING", "+PONG")
			clients.Go(func() { fmt.Fprint(c.conn, sent) })
			clients.Go(func() {
				got := make([]byte, len(want))
				if _, err := io.ReadFull(c.in, got); err != nil || string(got) != want {
					t.Errorf("got %.40q: %v", got, err)
				}
			})
		}
		clients.Wait()
		await.True(t, "the pool is empty", func() bool { return server.opts.Admission.Pooled() == 0 })
	})
}

// No command is large, but the input quota has room for none of them.
func TestCommandsOverTheInputQuotaUseThePool(t *testing.T) {
	value := strings.Repeat("0123456789", 20_000)
	part := value[:1000]
	sent := encode("ECHO "+value) + encode("MULTI") + strings.Repeat(encode("ECHO "+part), 200) + encode("EXEC") + encode("PING")
	want := bulk(value) + "+OK\r\n" + strings.Repeat("+QUEUED\r\n", 200) + "*200\r\n" + strings.Repeat(bulk(part), 200) + "+PONG\r\n"
	eachWithTLS(t, func(t *testing.T, listen listener, dial dialer) {
		server, addr := serve(t, listen, newStore(), func(o *Options) { o.Admission = admission.New(admission.Config{InputBytes: 1}) })
		c := dial(t, addr)
		fmt.Fprint(c.conn, sent[:100_000])
		await.True(t, "the client has a share", func() bool { return server.opts.Admission.Pooled() > len(value) })
		var sending sync.WaitGroup
		sending.Go(func() { fmt.Fprint(c.conn, sent[100_000:]) })
		c.expect(want)
		sending.Wait()
		await.True(t, "the pool is empty", func() bool { return server.opts.Admission.Pooled() == 0 })
	})
}

func TestAStalledLargeCommandMakesRoom(t *testing.T) {
	need.Time(t)
	value := strings.Repeat("v", 3<<20)
	server, addr := serve(t, polledConns, newStore(), withLittleMemory)
	large, small := dial(t, addr), dial(t, addr)
	var stalled *talker
	for count := 1; count <= 3; count++ { // two fill the slow lane and its overdraft
		stalled = dial(t, addr)
		fmt.Fprint(stalled.conn, encode("ECHO " + value)[:1<<20])
		await.True(t, "the client has its memory", func() bool { return server.opts.Admission.Pooled() > count*len(value) })
	}

	var sending sync.WaitGroup
	sending.Go(func() { fmt.Fprint(large.conn, encode("ECHO "+value)) })
	small.want("SET k "+value[:limits.Small.Value], "+OK")
	large.expect(bulk(value))
	stalled.closed()
	sending.Wait()
}

// The answers QUEUED fill the connection long before the client reads, and the commands do not fit into
// the backlog.
func TestLongTransactionThatIsSentBeforeAnyAnswerIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const commands = 10_000
		server := New(Options{Store: newStore(), Map: testMap, MaxMemory: 2 << 20})
		here, there := net.Pipe()
		server.admit(there, Port{})
		defer server.loops.Wait()
		defer here.Close()
		c := &talker{t, here, bufio.NewReader(here)}

		fmt.Fprint(here, encode("MULTI")+strings.Repeat(encode("ECHO "+strings.Repeat("v", 400)), commands)+encode("DISCARD"))
		c.expect("+OK\r\n" + strings.Repeat("+QUEUED\r\n", commands) + "+OK\r\n")
	})
}

func TestRefusalsOfLargeCommandsNameTheLimit(t *testing.T) {
	need.Time(t)
	server, addr := serve(t, polledConns, newStore(), withLittleMemory)
	c := dial(t, addr)
	half := strings.Repeat("v", 9<<20)
	c.want("SET k "+half+half, "-LIMIT the command is too large: a value may have at most 16777216 bytes")
	c.want("MSET a "+half+" b "+half, "-LIMIT the command is too large: its arguments may have at most 2359296 bytes in total"+littleMemoryHint)
	c.want("MULTI", "+OK")
	c.want("SET a 1", "+QUEUED")
	c.want("SET b "+half, "-"+string(server.errTransactionBytes(2*len(half))))
	c.want("EXEC", "-EXECABORT Transaction discarded because of previous errors.")
	c.want("EXISTS a", ":0")
	await.True(t, "the pool is empty", func() bool { return server.opts.Admission.Pooled() == 0 })
}
