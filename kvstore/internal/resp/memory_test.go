package resp

import (
	"fmt"
	"strings"
	"testing"
)

// When the clients together use too much memory, the server closes those that have made it
// wait for the longest time.
func TestClientsThatHoldMemoryAreClosed(t *testing.T) {
	const most, clients = 2 << 20, 8
	s, mget := large()
	set := encode("SET k " + strings.Repeat("x", 500_000))
	for name, input := range map[string]string{
		"unread answers":     strings.Repeat(encode(mget), 20),
		"incomplete command": set[:len(set)-1],
		"open transaction":   encode("MULTI") + set,
	} {
		t.Run(name, func(t *testing.T) {
			each(t, func(t *testing.T, listen listener) {
				server, addr := serve(t, listen, s, func(o *Options) { o.MaxMemory = most })
				var all []*talker
				for i := range 1 + clients {
					all = append(all, dial(t, addr))
					all[i].want("PING", "+PONG")
				}
				for _, c := range all[1:] {
					fmt.Fprint(c.conn, input) // it fails if the client is closed already
				}
				eventually(t, "some clients are closed", func() bool {
					server.mu.Lock()
					defer server.mu.Unlock()
					return len(server.clients) < len(all) && server.memory.Load() <= most
				})
				all[0].want("PING", "+PONG")
				for _, c := range all {
					c.conn.Close()
				}
				eventually(t, "no memory is counted", func() bool { return server.memory.Load() == 0 })
			})
		})
	}
}
