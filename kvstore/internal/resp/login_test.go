package resp

import (
	"bufio"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// everything is a session with all rights.
type everything struct{}

func (everything) Check(api.Role) error            { return nil }
func (everything) User() api.User                  { return api.User{} }
func (everything) CheckKey(api.Role, []byte) error { return nil }

// A client must authenticate within loginTimeout. Afterwards, only the idle timeout applies.
func TestLoginTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := New(Options{
			NewPipelineGroup: newStore().newPipelineGroup,
			Authenticate:     func(string, string) (Session, error) { return everything{}, nil },
		})
		server.loops = []*loop{{}}
		connect := func() *talker {
			here, there := net.Pipe()
			server.admit(there)
			return &talker{t, here, bufio.NewReader(here)}
		}

		silent, c := connect(), connect()
		c.want("AUTH token", "+OK")
		time.Sleep(2 * loginTimeout)
		silent.closed()
		c.want("PING", "+PONG")
		time.Sleep(server.opts.IdleTimeout + time.Second)
		c.closed()
		server.wg.Wait()
	})
}

func TestLoginThatCannotBeCheckedIsNoWrongPassword(t *testing.T) {
	server := New(Options{
		NewPipelineGroup: newStore().newPipelineGroup,
		Authenticate:     func(string, string) (Session, error) { return nil, api.Errorf(api.CodeUnavailable, "later") },
	})
	server.loops = []*loop{{}}
	here, there := net.Pipe()
	server.admit(there)
	defer server.wg.Wait()
	defer here.Close()
	c := &talker{t, here, bufio.NewReader(here)}
	c.want("AUTH token", "-CLUSTERDOWN later")
	c.want("GET key", "-"+string(errNoAuth))
}
