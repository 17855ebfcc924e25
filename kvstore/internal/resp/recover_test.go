package resp

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// faultyCommands panic, each at another stage.
func faultyCommands() []command {
	return []command{
		{name: "parse", ask: func(*request, [][]byte) error { panic("bug") }},
		{name: "answer", ask: func(q *request, _ [][]byte) error {
			return q.one(api.Command{Op: api.OpGet, Key: []byte("n")}, func([]byte, []api.Result) []byte { panic("bug") })
		}},
		{name: "control", control: func(c *client, _ [][]byte) {
			c.out = appendArray(c.out, 2)
			panic("bug")
		}},
		{name: "decide", change: func(args [][]byte, _ clock) (*change, error) {
			return &change{args, func([]api.Result) ([]api.Command, []byte, error) { panic("bug") }}, nil
		}},
	}
}

func TestPanicFailsOnlyItsCommand(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		for _, s := range []*store{newStore(), slowStore(), coldStore()} {
			server, addr := serve(t, listen, s, func(o *Options) {
				o.Recovered = func(value any) error { return api.Errorf(api.CodeOutcomeUnknown, "%v", value) }
			})
			server.mu.Lock()
			for _, cmd := range faultyCommands() {
				cmd.arity = 1
				server.commands[cmd.name] = &cmd
			}
			server.mu.Unlock()
			c := dial(t, addr)
			for _, cmd := range faultyCommands() {
				c.send("SET n 1", "INCR n", cmd.name, "INCR n")
				got := strings.Join([]string{c.receive(), c.receive(), c.receive(), c.receive()}, ", ")
				if got != "+OK, :2, -UNKNOWN bug, :3" {
					t.Errorf("%s: %s", cmd.name, got)
				}
			}
			c.want("MULTI", "+OK")
			c.want("DEL n", "+QUEUED")
			c.want("parse", "-UNKNOWN bug")
			c.want("EXEC", "-EXECABORT Transaction discarded because of previous errors.")
			c.want("GET n", `"3"`)
		}
	})
}
