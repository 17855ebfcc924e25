package resp

import (
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func wantClosed(t *testing.T, c *talker) {
	t.Helper()
	if line, err := c.in.ReadString('\n'); err == nil {
		t.Errorf("the connection is open, and has %q", line)
	}
}

func TestClientKillClosesTheConnectionsThatPassAllFilters(t *testing.T) {
	inMemory(t, Options{}, func(t *testing.T, _ *store, connect func() *talker) {
		first, old := connect(), connect()
		<-time.After(time.Minute)
		young, operator := connect(), connect()
		for command, want := range map[string]string{
			"CLIENT KILL":                    "-ERR wrong number of arguments for 'client|kill' command",
			"CLIENT KILL 10.0.0.1:1":         "-ERR No such client",
			"CLIENT KILL ID 0":               "-ERR client-id should be greater than 0",
			"CLIENT KILL ID 1 TYPE":          "-ERR syntax error",
			"CLIENT KILL ID 1 COLOR red":     "-ERR syntax error",
			"CLIENT KILL ID 1 SKIPME maybe":  "-ERR syntax error",
			"CLIENT KILL TYPE other":         "-ERR Unknown client type 'other'",
			"CLIENT KILL MAXAGE 0":           "-ERR maxage should be greater than 0",
			"CLIENT KILL ID 1 TYPE pubsub":   ":0",
			"CLIENT KILL ID 1 USER ann":      ":0",
			"CLIENT KILL ID 1 LADDR nowhere": ":0",
			"CLIENT KILL ID 4":               ":0",
		} {
			operator.want(command, want)
		}
		operator.want("client kill id 1 user default addr pipe", ":1")
		wantClosed(t, first)
		operator.want("CLIENT KILL MAXAGE 60", ":1")
		wantClosed(t, old)
		young.want("PING", "+PONG")
		if list := operator.ask("CLIENT LIST"); strings.Count(list, "addr=pipe laddr") != 2 {
			t.Errorf("the list is %s", list)
		}
		operator.want("CLIENT KILL TYPE normal SKIPME no", ":2")
		wantClosed(t, young)
		wantClosed(t, operator)
	})
}

func TestClientKillNeedsAnAdministrator(t *testing.T) {
	accounts := map[string]*account{}
	for name, role := range map[string]api.Role{"bob": api.RoleOperator, "root": api.RoleAdmin} {
		accounts[name] = new(account)
		accounts[name].user.Store(&api.User{Name: name, Role: role})
	}
	authenticate := func(_, token string) (Session, error) { return accounts[token], nil }
	inMemory(t, Options{Authenticate: authenticate}, func(t *testing.T, _ *store, connect func() *talker) {
		bob, root, stranger := connect(), connect(), connect()
		bob.want("AUTH bob", "+OK")
		root.want("AUTH root", "+OK")
		stranger.want("CLIENT KILL ID 1", "-"+string(errNoAuth))
		if got := bob.ask("CLIENT KILL ID 2"); !strings.HasPrefix(got, "-NOPERM") {
			t.Errorf("an operator gets %s", got)
		}
		accounts["bob"].user.Store(&api.User{}) // deleted
		root.want("CLIENT KILL USER bob", ":1")
		wantClosed(t, bob)
	})
}

func TestKilledClientStartsNoFurtherCommand(t *testing.T) {
	inMemory(t, Options{}, func(t *testing.T, s *store, connect func() *talker) {
		victim, operator := connect(), connect()
		hold := make(chan struct{})
		s.hold = hold
		victim.send("SET first v", "SELECT 0", "SET second v")
		<-time.After(time.Second)
		time.AfterFunc(100*time.Millisecond, func() { close(hold) })
		operator.want("CLIENT KILL ID 1", ":1")
		operator.want("GET first", `"v"`)
		operator.want("GET second", "nil")
	})
}
