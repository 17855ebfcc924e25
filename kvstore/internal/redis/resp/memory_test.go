package resp

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// When the clients together use too much memory, the server closes those that have made it
// wait for the longest time.
func TestClientsThatHoldMemoryAreClosed(t *testing.T) {
	need.Time(t)
	const most, clients = 2 << 20, 8
	s, mget := large()
	set := encode("SET k " + strings.Repeat("x", 500_000))
	for name, input := range map[string]string{
		"unread answers":     strings.Repeat(encode(mget), 20),
		"incomplete command": set[:len(set)-1],
		"many arguments":     "*20000\r\n" + strings.Repeat(bulk(""), 10_000),
		"open transaction":   encode("MULTI") + set,
	} {
		t.Run(name, func(t *testing.T) {
			eachWithTLS(t, func(t *testing.T, listen listener, dial dialer) {
				server, addr := serve(t, listen, s, func(o *Options) { o.MaxMemory = most })
				var all []*talker
				for i := range 1 + clients {
					all = append(all, dial(t, addr))
					all[i].want("PING", "+PONG")
				}
				for _, c := range all[1:] {
					fmt.Fprint(c.conn, input) // it fails if the client is closed already
				}
				await.True(t, "some clients are closed", func() bool {
					server.mu.Lock()
					defer server.mu.Unlock()
					return len(server.clients) < len(all) && server.buffers.Used() <= most
				})
				all[0].want("PING", "+PONG")
				for _, c := range all {
					c.conn.Close()
				}
				await.True(t, "no memory is counted", func() bool { return server.buffers.Used() == 0 })
			})
		})
	}
}

// An answer that grows beyond the memory for all clients becomes an error, and the client can continue.
func TestAnswersThatDoNotFit(t *testing.T) {
	s := newStore()
	s.put("a", make([]byte, 1<<20-1))
	for i := range 3000 {
		s.put(fmt.Sprintf("%04000d", i), nil)
	}
	each(t, func(t *testing.T, listen listener) {
		server, addr := serve(t, listen, s, func(o *Options) { o.MaxMemory = maxHeld + 1<<20 })
		c := dial(t, addr)
		c.want("MGET b"+strings.Repeat(" a", 20), "-LIMIT "+noMemoryText)
		c.want("KEYS *", "-LIMIT "+noMemoryText)
		c.want("MGET b c", "[nil nil]")
		await.True(t, "the answers no longer count", func() bool { return server.buffers.Used() <= input.KeptBuffer })
	})
}

// The store limits its own answers to a transaction. The connection limits the others.
func TestTransactionOfLargeAnswersThatNeedNoStore(t *testing.T) {
	_, addr := serve(t, polledConns, newStore(), nil)
	c := dial(t, addr)
	c.want("CLIENT SETNAME "+strings.Repeat("n", 100_000), "+OK")
	c.want("MULTI", "+OK")
	for range 200 {
		c.want("CLIENT GETNAME", "+QUEUED")
	}
	c.send("EXEC", "QUIT")
	if sent, _ := io.Copy(io.Discard, c.in); sent < maxHeld || sent > 2*maxHeld {
		t.Errorf("the answer has %d bytes", sent)
	}
}

func TestIdleClientKeepsLittle(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		defer s.commitAll()()
		server, addr := serve(t, listen, s, nil)
		c := dial(t, addr)
		c.want("SET k "+strings.Repeat("v", 200_000), "+OK")
		c.send("MGET k k other", "GET k")
		c.receive()
		c.receive()
		c.want("DEL"+strings.Repeat(" ", 100_000), "-UNSUPPORTED key: must not be empty")
		fmt.Fprint(c.conn, strings.Repeat("TTL k\r\n", maxQueued))
		for range maxQueued {
			c.receive()
		}
		var idle *client
		server.mu.Lock()
		for idle = range server.clients {
		}
		server.mu.Unlock()
		await.True(t, "little memory is counted", func() bool { return server.buffers.Used() <= input.KeptBuffer })
		c.conn.Close()
		await.True(t, "the client is gone", server.empty)
		queue := idle.features.pipeline.queue
		if cap(queue) > keptQueue || idle.memory.held != 0 || idle.single[0] != nil {
			t.Errorf("the client keeps room for %d answers, %d bytes of them, and the command %.20q", cap(queue), idle.memory.held, idle.single)
		}
	})
}
