package exchange

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
)

// severalPages is a number of keys for which a scan needs several round trips.
const severalPages = 4 * redisScanKeys

// redisProcess is a real Redis without a password, which a test can restart.
type redisProcess struct {
	*redis.Client
	t      *testing.T
	addr   string
	server *realserver.Redis
}

func startRedisProcess(t *testing.T, settings ...string) *redisProcess {
	t.Helper()
	silenceRedis()
	server := realserver.StartRedis(t, append([]string{"--repl-diskless-sync-delay", "0"}, settings...)...)
	p := &redisProcess{t: t, addr: server.Addr, server: server}
	p.Client = redis.NewClient(&redis.Options{Addr: p.addr, ReadTimeout: time.Minute})
	t.Cleanup(func() { _ = p.Close() })
	p.await("loading:0", "info")
	return p
}

func (p *redisProcess) start() {
	p.t.Helper()
	p.server.Restart()
	p.await("loading:0", "info")
}

func (p *redisProcess) kill() { p.server.Kill() }

// do runs a command that must succeed, and returns its answer as text.
func (p *redisProcess) do(command ...any) string {
	p.t.Helper()
	answer, err := p.Do(p.t.Context(), command...).Result()
	if err != nil {
		p.t.Fatalf("%v: %v", command, err)
	}
	return fmt.Sprint(answer)
}

// await repeats a command until its answer contains the text.
func (p *redisProcess) await(text string, command ...any) {
	p.t.Helper()
	await.NoError(p.t, fmt.Sprintf("%q", text), func() error {
		if answer := p.Do(p.t.Context(), command...); !strings.Contains(fmt.Sprint(answer.Val()), text) {
			return fmt.Errorf("the answer is %v", answer)
		}
		return nil
	})
}

// fill writes severalPages keys that begin with the prefix.
func (p *redisProcess) fill(prefix string) {
	p.t.Helper()
	command := []any{"mset"}
	for i := range severalPages {
		command = append(command, fmt.Sprint(prefix, i), "value")
	}
	p.do(command...)
}

// follow makes the server a replica, and waits until it has the data.
func (p *redisProcess) follow(primary *redisProcess) {
	p.t.Helper()
	host, port, _ := net.SplitHostPort(primary.addr)
	p.do("replicaof", host, port)
	p.await("master_link_status:up", "info")
}

// replicatedRedis returns a primary with keys, and its replica.
func replicatedRedis(t *testing.T) (primary, replica *redisProcess) {
	t.Helper()
	primary = startRedisProcess(t)
	primary.fill("key")
	replica = startRedisProcess(t)
	replica.follow(primary)
	return primary, replica
}

// redisProxy is an address that a test can move to another server.
type redisProxy struct {
	addr string

	mu     sync.Mutex
	target string
	// servers has the connection to the target for each client. It is nil until the next request.
	servers map[net.Conn]net.Conn
}

func startRedisProxy(t *testing.T, target string) *redisProxy {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &redisProxy{addr: listener.Addr().String(), target: target, servers: map[net.Conn]net.Conn{}}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { p.serve(t.Context(), client, &running) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		p.move("")
		running.Wait()
	})
	return p
}

// serve passes the requests of a client to the current target.
func (p *redisProxy) serve(ctx context.Context, client net.Conn, running *sync.WaitGroup) {
	defer func() { _ = client.Close() }()
	request := make([]byte, 64<<10)
	for {
		n, err := client.Read(request)
		if err != nil {
			return
		}
		server, err := p.serverFor(ctx, client, running)
		if err != nil {
			return
		}
		_, _ = server.Write(request[:n])
	}
}

func (p *redisProxy) serverFor(ctx context.Context, client net.Conn, running *sync.WaitGroup) (net.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if server := p.servers[client]; server != nil {
		return server, nil
	}
	server, err := new(net.Dialer).DialContext(ctx, "tcp", p.target)
	if err != nil {
		return nil, err
	}
	p.servers[client] = server
	running.Go(func() { _, _ = io.Copy(client, server) })
	return server, nil
}

// move changes the target. The clients keep their connections.
func (p *redisProxy) move(target string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = target
	for client, server := range p.servers {
		if server != nil {
			_ = server.Close()
		}
		p.servers[client] = nil
	}
}

func (p *redisProxy) disconnectClients() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for client := range p.servers {
		_ = client.Close()
	}
}

// interruptedSink runs events between the round trips of an import.
type interruptedSink struct {
	collector
	// events has the function to run after each number of records.
	events map[int]func()
}

func (s *interruptedSink) Add(r bulk.Record) error {
	s.records = append(s.records, r)
	if event := s.events[len(s.records)]; event != nil {
		event()
	}
	return nil
}

// importRedis returns the number of different keys that an import has read.
func importRedis(t *testing.T, addr string, events map[int]func()) (int, error) {
	t.Helper()
	server, err := ParseRedis("redis://"+addr, "", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	sink := &interruptedSink{events: events}
	err = server.Read(t.Context(), time.Now, sink)
	keys := map[string]bool{}
	for _, r := range sink.records {
		keys[r.Key] = true
	}
	return len(keys), err
}

// wantRedisFailure runs an event after the first page, and expects an error with this text.
func wantRedisFailure(t *testing.T, addr, want string, event func()) {
	t.Helper()
	keys, err := importRedis(t, addr, map[int]func(){1: event})
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%d keys and the error %v, want %q", keys, err, want)
	}
}

func TestRedisImportFailsWhenTheAddressMovesToAnotherServer(t *testing.T) {
	need.Time(t)
	t.Parallel()
	primary, replica := replicatedRedis(t)
	replica.do("replicaof", "no", "one")
	for _, rights := range []string{"+info", "-info"} {
		primary.do("acl", "setuser", "default", rights)
		replica.do("acl", "setuser", "default", rights)
		t.Run("the connection ends "+rights, func(t *testing.T) {
			proxy := startRedisProxy(t, primary.addr)
			wantRedisFailure(t, proxy.addr, "the connection ended", func() {
				proxy.move(replica.addr)
				proxy.disconnectClients()
			})
		})
		t.Run("a proxy keeps the connection "+rights, func(t *testing.T) {
			// Without INFO, only the number of the connection differs, so it must not be equal by chance.
			for range 20 {
				other := redis.NewClient(&redis.Options{Addr: replica.addr})
				if err := errors.Join(other.Ping(t.Context()).Err(), other.Close()); err != nil {
					t.Fatal(err)
				}
			}
			proxy := startRedisProxy(t, primary.addr)
			wantRedisFailure(t, proxy.addr, errServerChanged.Error(), func() { proxy.move(replica.addr) })
		})
	}
}

func TestRedisImportFailsWhenTheAddressMovesAwayAndBack(t *testing.T) {
	t.Parallel()
	primary, replica := replicatedRedis(t)
	proxy := startRedisProxy(t, primary.addr)
	keys, err := importRedis(t, proxy.addr, map[int]func(){
		1:                     func() { proxy.move(replica.addr) },
		redisScanKeys * 3 / 2: func() { proxy.move(primary.addr) },
	})
	if !errors.Is(err, errServerChanged) {
		t.Errorf("%d keys and the error %v", keys, err)
	}
}

func TestRedisImportFailsWhenTheServerRestarts(t *testing.T) {
	t.Parallel()
	server := startRedisProcess(t)
	server.fill("key")
	server.do("save")
	restart := func() {
		server.kill()
		server.start()
	}
	wantRedisFailure(t, server.addr, "the connection ended", restart)

	proxy := startRedisProxy(t, server.addr)
	wantRedisFailure(t, proxy.addr, errServerChanged.Error(), func() {
		restart()
		proxy.move(server.addr)
	})
}

func TestRedisImportFailsWhenTheDataOfTheServerAreReplaced(t *testing.T) {
	need.Time(t)
	t.Parallel()
	primary, replica := replicatedRedis(t)
	empty := startRedisProcess(t)
	wantRedisFailure(t, replica.addr, errServerChanged.Error(), func() { replica.follow(empty) })

	replica.follow(primary)
	wantRedisFailure(t, replica.addr, errReplicaCutOff.Error(), func() {
		primary.do("acl", "setuser", "default", "-psync", "-sync")
		primary.do("client", "kill", "type", "replica")
		replica.await("master_link_status:down", "info")
	})

	wantRedisFailure(t, primary.addr, errServerChanged.Error(), func() { primary.follow(empty) })
}

func TestRedisImportContinuesBesideWritesAndANewReplica(t *testing.T) {
	t.Parallel()
	primary := startRedisProcess(t)
	primary.fill("key")
	replica := startRedisProcess(t)
	keys, err := importRedis(t, primary.addr, map[int]func(){1: func() {
		replica.follow(primary)
		primary.fill("key")
	}})
	if err != nil || keys != severalPages {
		t.Errorf("from the primary: %d keys, %v", keys, err)
	}
	keys, err = importRedis(t, replica.addr, nil)
	if err != nil || keys != severalPages {
		t.Errorf("from the replica: %d keys, %v", keys, err)
	}
	primary.do("acl", "setuser", "default", "-info")
	keys, err = importRedis(t, primary.addr, nil)
	if err != nil || keys != severalPages {
		t.Errorf("without INFO: %d keys, %v", keys, err)
	}
}

// A server that loads its file lists only the databases that it has read so far.
func TestRedisImportRefusesAServerThatLoads(t *testing.T) {
	t.Parallel()
	_, err := parseIdentity("# Persistence\r\nloading:1\r\nasync_loading:0\r\n")
	if !errors.Is(err, errLoading) {
		t.Error(err)
	}
}
