package resp

import (
	"bufio"
	"context"
	"fmt"
	"log/slog"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
)

// inMemory runs a test on virtual time, with a server whose slow log has the threshold of a second.
func inMemory(t *testing.T, o Options, test func(t *testing.T, s *store, connect func() *talker)) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		o.Store, o.Map = s, testMap
		server := New(o)
		server.opts.Clients.SetThreshold(time.Second)
		t.Cleanup(server.loops.Wait)
		test(t, s, func() *talker {
			here, there := net.Pipe()
			server.admit(there, Port{})
			t.Cleanup(func() { here.Close() })
			return &talker{t, here, bufio.NewReader(here)}
		})
	})
}

// slowly sends commands at once, holds their writes back for two seconds, and reads the answers.
func (c *talker) slowly(s *store, commands ...string) {
	hold := make(chan struct{})
	s.hold = hold
	time.AfterFunc(2*time.Second, func() { close(hold) })
	c.send(commands...)
	for range commands {
		c.receive()
	}
}

func (c *talker) ask(command string) string {
	c.send(command)
	return c.receive()
}

func TestSlowLogHasOnlyTheSlowCommands(t *testing.T) {
	inMemory(t, Options{}, func(t *testing.T, s *store, connect func() *talker) {
		c := connect()
		c.want("CLIENT SETNAME worker", "+OK")
		<-time.After(time.Minute) // an idle time counts for no command
		c.slowly(s, "GET before", "SET k \x00v", "GET after")
		c.slowly(s, "MULTI", "SET a 1", "AUTH token", "EXEC")

		now := time.Now().Unix()
		exec := fmt.Sprintf(`[:1 :%d :2000000 ["EXEC" "SET a" "AUTH (redacted)"] "pipe" "worker"]`, now)
		set := fmt.Sprintf(`[:0 :%d :2000000 ["SET" "k" "\x00v"] "pipe" "worker"]`, now-2)
		c.want("SLOWLOG GET", "["+exec+" "+set+"]")
		c.want("SLOWLOG GET 1", "["+exec+"]")

		for range 128 {
			c.slowly(s, "SET k v")
		}
		c.want("SLOWLOG LEN", ":128")
		if all := c.ask("SLOWLOG GET -1"); !strings.HasPrefix(all, "[[:129 ") || strings.Contains(all, "EXEC") {
			t.Errorf("a full log does not drop its oldest entries: %.100s", all)
		}
		c.want("SLOWLOG RESET", "+OK")
		c.want("SLOWLOG LEN", ":0")
	})
}

func TestSlowLogShowsTheCommandsAmongTheSlowRequests(t *testing.T) {
	monitor := clients.New(clients.Options{Logger: slog.New(slog.DiscardHandler)})
	inMemory(t, Options{Clients: monitor}, func(t *testing.T, s *store, connect func() *talker) {
		var overHTTP clients.Request
		overHTTP.Begin(monitor.Embedded(), clients.Identity{API: api.APIHTTP})
		<-time.After(time.Second)
		overHTTP.End("scan", nil)

		c := connect()
		c.slowly(s, "SET k secret")
		c.want("SLOWLOG LEN", ":1")
		c.want("SLOWLOG RESET", "+OK")
		c.want("SLOWLOG LEN", ":0")

		slow, _ := monitor.SlowRequests()
		if len(slow) != 2 || slow[0].Op != "scan" || slow[1].Op != "set" {
			t.Errorf("after SLOWLOG RESET, the slow requests are %+v", slow)
		}
	})
}

func TestSlowLogCutsArgumentsAndHidesTokens(t *testing.T) {
	for command, want := range map[string]string{
		"auth ann token":                    "auth (redacted) (redacted)",
		"HELLO 3 AUTH ann token SETNAME n":  "HELLO 3 AUTH (redacted) (redacted) SETNAME (redacted)",
		"hello 3 ann token":                 "hello 3 (redacted) (redacted)",
		"SET k " + strings.Repeat("v", 128): "SET k " + strings.Repeat("v", 128),
		"SET k " + strings.Repeat("v", 130): "SET k " + strings.Repeat("v", 128) + "... (2 more bytes)",
		"DEL" + strings.Repeat(" k", 31):    "DEL" + strings.Repeat(" k", 31),
		"DEL" + strings.Repeat(" k", 32):    "DEL" + strings.Repeat(" k", 30) + " ... (2 more arguments)",
	} {
		var a args
		for word := range strings.FieldsSeq(command) {
			a = append(a, []byte(word))
		}
		if got := strings.Join(ShownArgs(a, len(a)), " "); got != want {
			t.Errorf("%s is shown as %s, want %s", command, got, want)
		}
	}
}

// account is a session whose user can change. Only its role limits it.
type account struct {
	admin
	user atomic.Pointer[api.User]
}

func (a *account) User() api.User { return *a.user.Load() }

func (a *account) Check(role api.Role) error {
	if !a.User().Role.Includes(role) {
		return api.ErrForbidden
	}
	return nil
}

func TestUsersSeeOnlyTheirOwnCommandsAndConnections(t *testing.T) {
	accounts := map[string]*account{}
	for name, role := range map[string]api.Role{"ann": api.RoleReadWrite, "bob": api.RoleOperator, "root": api.RoleAdmin} {
		accounts[name] = new(account)
		accounts[name].user.Store(&api.User{Name: name, Role: role})
	}
	authenticate := func(_, token string) (Session, error) { return accounts[token], nil }
	inMemory(t, Options{Authenticate: authenticate}, func(t *testing.T, s *store, connect func() *talker) {
		as := func(name string) *talker {
			c := connect()
			c.want("AUTH "+name, "+OK")
			c.slowly(s, "SET of-"+name+" v")
			return c
		}
		ann, bob, root, stranger := as("ann"), as("bob"), as("root"), connect()
		wantAll := func(c *talker, command, pattern, want string) {
			t.Helper()
			if got := strings.Join(regexp.MustCompile(pattern).FindAllString(c.ask(command), -1), " "); got != want {
				t.Errorf("%s has %q, want %q", command, got, want)
			}
		}
		stranger.want("SLOWLOG GET", "-"+string(errNoAuth))
		stranger.want("CLIENT LIST", "-"+string(errNoAuth))
		wantAll(root, "CLIENT LIST", `user=\w+`, "user=ann user=bob user=root user=default")
		wantAll(bob, "CLIENT LIST", `user=\w+`, "user=bob")
		wantAll(ann, "CLIENT LIST ID 1 2 3 4", `user=\w+`, "user=ann")
		wantAll(root, "SLOWLOG GET", `of-\w+`, "of-root of-bob of-ann")
		wantAll(ann, "SLOWLOG GET 1", `of-\w+`, "of-ann")
		ann.want("SLOWLOG LEN", ":1")

		wantAll(ann, "SLOWLOG RESET", `^-\w+`, "-NOPERM")
		bob.want("SLOWLOG RESET", "+OK")
		wantAll(root, "SLOWLOG GET", `of-\w+`, "of-root of-ann")

		accounts["ann"].user.Store(&api.User{Name: "ann", Role: api.RoleReadWrite, Prefixes: []string{"other/"}})
		ann.want("SLOWLOG GET", "[]")
	})
}

func TestClientListDescribesOtherConnections(t *testing.T) {
	inMemory(t, Options{}, func(t *testing.T, s *store, connect func() *talker) {
		queuing, stuck, operator := connect(), connect(), connect()
		<-time.After(5 * time.Second)
		for _, command := range []string{"CLIENT SETNAME worker", "CLIENT SETINFO LIB-NAME a\nid=9", "MULTI", "GET k"} {
			queuing.ask(command)
		}
		s.hold = make(chan struct{})
		stuck.send("SET k v")
		<-time.After(2 * time.Second)
		for id, fields := range map[int]string{
			1: `name=worker age=7 idle=2 flags=x db=0 .* multi=1 .* cmd=get .* lib-name=a_id=9 `,
			2: `name= age=7 idle=2 flags=N .* multi=-1 .* cmd=set `,
			3: `idle=0 .* cmd=client\|list user=default redir=-1 resp=2`,
		} {
			line := operator.ask(fmt.Sprint("CLIENT LIST ID ", id))
			if !regexp.MustCompile(fields).MatchString(line) || strings.Count(line, `\n`) != 1 {
				t.Errorf("client %d is %s, want %s", id, line, fields)
			}
		}
		close(s.hold)
		stuck.receive()
	})
}

func TestGoRedisReadsTheReports(t *testing.T) {
	server, addr := serve(t, polledConns, newStore(), nil)
	server.opts.Clients.SetThreshold(time.Nanosecond)
	for _, protocol := range []int{2, 3} {
		c := redis.NewClient(&redis.Options{Addr: addr, Protocol: protocol, ClientName: "worker"})
		defer c.Close()
		info, err := c.ClientInfo(t.Context()).Result()
		if err != nil || info.Name != "worker" || info.Resp != protocol || info.LAddr != addr || !strings.HasPrefix(info.LibName, "go-redis") {
			t.Fatalf("CLIENT INFO: %+v, %v", info, err)
		}
		if list, err := c.ClientList(t.Context()).Result(); err != nil || !strings.Contains(list, "addr="+info.Addr) {
			t.Errorf("CLIENT LIST: %q, %v", list, err)
		}
		log, err := c.SlowLogGet(t.Context(), 1).Result()
		if err != nil || len(log) != 1 || fmt.Sprint(log[0].Args) != "[client list]" || log[0].ClientAddr != info.Addr {
			t.Errorf("SLOWLOG GET: %+v, %v", log, err)
		}
	}
}

// BenchmarkActivity measures all that a connection records for SLOWLOG and CLIENT LIST, for a command
// that is answered at once. That is the worst case, because each answer then reads the clock.
func BenchmarkActivity(b *testing.B) {
	for _, pipeline := range []int{1, 100} {
		b.Run(fmt.Sprint("pipeline=", pipeline), func(b *testing.B) {
			server := New(Options{Store: newStore(), Map: testMap})
			defer server.Shutdown(context.Background()) //nolint:errcheck // it has no clients
			server.opts.Clients.SetThreshold(time.Second)
			c := server.newClient(1)
			c.meter.Conn = server.opts.Clients.Embedded()
			cmd, a := server.commands["get"], args{[]byte("GET"), []byte("key")}
			for b.Loop() {
				c.activity.noteInput()
				for range pipeline {
					c.activity.noteStart(cmd, a)
					c.activity.noteEnd(&response{start: c.activity.takeStart()})
				}
				c.activity.noteIdle()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*pipeline), "ns/command")
		})
	}
}
