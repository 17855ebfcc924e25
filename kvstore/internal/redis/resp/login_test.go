package resp

import (
	"bufio"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
)

// admin is a session with all rights.
type admin struct{}

func (admin) Check(api.Role) error            { return nil }
func (admin) CheckDatabase(int) error         { return nil }
func (admin) CheckKey(api.Role, []byte) error { return nil }
func (admin) Prefixes() []string              { return nil }

func admitAll(string, string) (Session, error) { return admin{}, nil }

// A client must authenticate within loginTimeout. Afterwards, only the idle timeout applies.
func TestLoginTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := New(Options{Store: newStore(), Map: testMap, Authenticate: admitAll})
		connect := func() *talker {
			here, there := net.Pipe()
			server.admit(there, Port{})
			return &talker{t, here, bufio.NewReader(here)}
		}

		silent, c := connect(), connect()
		c.want("AUTH token", "+OK")
		time.Sleep(2 * loginTimeout)
		silent.closed()
		c.want("PING", "+PONG")
		time.Sleep(server.opts.IdleTimeout + time.Second)
		c.closed()
		server.loops.Wait()
	})
}

func TestLoginThatCannotBeCheckedIsNoWrongPassword(t *testing.T) {
	server := New(Options{
		Store:        newStore(),
		Map:          testMap,
		Timeout:      pollInterval,
		Authenticate: func(string, string) (Session, error) { return nil, api.Errorf(api.CodeUnavailable, "later") },
	})
	here, there := net.Pipe()
	server.admit(there, Port{})
	defer server.loops.Wait()
	defer here.Close()
	c := &talker{t, here, bufio.NewReader(here)}
	c.want("AUTH token", "-CLUSTERDOWN later")
	c.want("GET key", "-"+string(errNoAuth))
}

// Before AUTH, a client can make the server hold only a small command.
func TestLimitsBeforeLogin(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		server, addr := serve(t, listen, newStore(), func(o *Options) { o.Authenticate = admitAll })
		c, set := dial(t, addr), "SET k "+strings.Repeat("v", 500_000)
		const tooLarge = "-LIMIT the command is too large: send AUTH first"
		c.want(set, tooLarge)
		c.want("AUTH"+strings.Repeat(" ", 50_000), tooLarge)
		c.want("MULTI", "-"+string(errNoAuth))
		c.want("HELLO 3", "-"+string(errNoAuth))
		if used := server.buffers.Used(); used > 4*input.KeptBuffer {
			t.Errorf("the client uses %d bytes", used)
		}
		c.send("AUTH token", set)
		if got := c.receive() + c.receive(); got != "+OK+OK" {
			t.Errorf("a large command right after AUTH: %s", got)
		}
	})
}
