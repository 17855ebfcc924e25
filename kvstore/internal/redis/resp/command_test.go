package resp

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// Each line contains a command and its response. The commands are executed in
// order on one connection. Keys with {a} and {b} are in slots 15495 and 3300.
func TestCommands(t *testing.T) {
	for name, script := range map[string]string{
		"values": `
			GET k              | nil
			SET k one          | +OK
			get k              | "one"
			STRLEN k           | :3
			STRLEN none        | :0
			TYPE k             | +string
			TYPE none          | +none
			APPEND k +two      | :7
			GETSET k three     | "one+two"
			GETSET other x     | nil
			GETDEL k           | "three"
			GETDEL k           | nil
			SETNX k 1          | :1
			SETNX k 2          | :0
			GET k              | "1"`,
		"SET": `
			SET k 1 NX         | +OK
			SET k 2 NX         | nil
			SET k 2 XX         | +OK
			SET n 2 XX         | nil
			SET k 3 GET        | "2"
			SET k 4 XX GET     | "3"
			SET n 1 GET        | nil
			SET k 4 xx get ex 10 | "4"
			TTL k              | :10
			SET k 5 KEEPTTL    | +OK
			TTL k              | :10
			SET k 6            | +OK
			TTL k              | :-1
			SET k 7 PX 1600    | +OK
			PTTL k             | :1600
			TTL k              | :2
			SET k 8 EXAT 1     | +OK
			GET k              | nil
			SET k 1 NX XX      | -ERR syntax error
			SET k 1 NX GET     | nil
			SET k 1 EX         | -ERR syntax error
			SET k 1 EX 1 PX 1  | -ERR syntax error
			SET k 1 EX 1 KEEPTTL | -ERR syntax error
			SET k 1 FOO        | -ERR syntax error
			SET k 1 EX 0       | -ERR invalid expire time in 'set' command
			SET k 1 EX -1      | -ERR invalid expire time in 'set' command
			SET k 1 EX x       | -ERR value is not an integer or out of range
			SET k 1 EX 9223372036854775807 | -ERR invalid expire time in 'set' command
			SET k 1 PX 9223372036854775807 | -ERR invalid expire time in 'set' command
			SETEX k 10 v       | +OK
			TTL k              | :10
			PSETEX k 10 v      | +OK
			PTTL k             | :10
			SETEX k 0 v        | -ERR invalid expire time in 'setex' command`,
		"option words as keys and values": `
			SET method GET NX GET | nil
			GET method         | "GET"
			SET NX GET GET NX EX 10 | nil
			SET NX v NX GET    | "GET"
			EXISTS EX          | :0
			SET k v EX NX 10 GET | -ERR syntax error
			SET k v EX NX GET  | -ERR value is not an integer or out of range
			SET k v NX GET XX  | -ERR syntax error
			EXISTS k           | :0`,
		"invalid arguments change nothing": `
			SET k 1_0          | +OK
			SET k v EXAT 0     | -ERR invalid expire time in 'set' command
			SET k v PXAT -1    | -ERR invalid expire time in 'set' command
			GETEX k EXAT 0     | -ERR invalid expire time in 'getex' command
			EXPIRE k 00        | -ERR value is not an integer or out of range
			EXPIRE k -0        | -ERR value is not an integer or out of range
			EXPIRE k +0        | -ERR value is not an integer or out of range
			INCRBYFLOAT k 1    | -ERR value is not a valid float
			MULTI              | +OK
			DEL k              | +QUEUED
			EXPIRE k 0 FOO     | +QUEUED
			EXEC               | -ERR Unsupported option FOO
			GET k              | "1_0"`,
		"options of EXPIRE in a transaction": `
			SET k 1            | +OK
			MULTI              | +OK
			EXPIRE k 0 GT      | +QUEUED
			EXEC               | [:0]
			MULTI              | +OK
			GETDEL k           | +QUEUED
			EXPIRE k 50 NX     | +QUEUED
			INCR k             | +QUEUED
			EXPIRE k 60 NX     | +QUEUED
			EXPIRE k 70 NX     | +QUEUED
			TTL k              | +QUEUED
			SET k v            | +QUEUED
			PEXPIREAT k 1 XX   | +QUEUED
			EXPIRE k 0 LT      | +QUEUED
			GET k              | +QUEUED
			EXEC               | ["1" :0 :1 :1 :0 :60 +OK :0 :1 nil]`,
		"a stray EXEC keeps the watches": `
			WATCH k            | +OK
			SET k v            | +OK
			EXEC               | -ERR EXEC without MULTI
			MULTI              | +OK
			EXPIRE k 0 LT      | +QUEUED
			EXEC               | nil
			GET k              | "v"`,
		"expiry": `
			TTL k              | :-2
			PTTL k             | :-2
			EXPIRE k 10        | :0
			PERSIST k          | :0
			SET k v            | +OK
			PERSIST k          | :0
			EXPIRE k 10        | :1
			TTL k              | :10
			PEXPIRE k 1500     | :1
			PTTL k             | :1500
			PERSIST k          | :1
			TTL k              | :-1
			GETEX k            | "v"
			GETEX k EX 5       | "v"
			TTL k              | :5
			GETEX k PERSIST    | "v"
			TTL k              | :-1
			GETEX k FOO        | -ERR syntax error
			GETEX k EX 0       | -ERR invalid expire time in 'getex' command
			GETEX k EXAT 5     | "v"
			GET k              | nil
			GETEX k            | nil
			SET k v            | +OK
			EXPIREAT k 5       | :1
			EXPIREAT k 5       | :0
			SET k v            | +OK
			EXPIRE k -1        | :1
			GET k              | nil`,
		"numbers": `
			INCR n             | :1
			INCRBY n 41        | :42
			DECR n             | :41
			DECRBY n -9        | :50
			GET n              | "50"
			INCRBY n x         | -ERR value is not an integer or out of range
			INCRBY n 9223372036854775807 | -ERR increment or decrement would overflow
			DECRBY n -9223372036854775808 | -ERR decrement would overflow
			SET n x            | +OK
			INCR n             | -ERR value is not an integer or out of range`,
		"parts of values": `
			GETRANGE k 0 -1    | ""
			SETRANGE k 2 cd    | :4
			SETRANGE k 0 ab    | :4
			GET k              | "abcd"
			GETRANGE k 1 2     | "bc"
			GETRANGE k -2 -1   | "cd"
			GETRANGE k 3 1     | ""
			GETRANGE k 2 100   | "cd"
			GETRANGE k 2 9223372036854775807 | "cd"
			GETRANGE k -100 0  | "a"
			GETRANGE k -100 -90 | "a"
			SUBSTR k 0 0       | "a"
			SETRANGE k -1 x    | -ERR offset is out of range
			SETRANGE k 1048575 x | -LIMIT value: it would have 1048576 bytes, at most 1048575 are allowed
			SETBIT b 1 1       | :0
			SETBIT b 7 1       | :0
			GET b              | "A"
			SETBIT b 7 0       | :1
			GETBIT b 1         | :1
			GETBIT b 7         | :0
			GETBIT b 900       | :0
			SETBIT b 1 2       | -ERR bit is not an integer or out of range
			SETBIT b -1 1      | -ERR bit offset is not an integer or out of range
			BITCOUNT k         | :13
			BITCOUNT k 0 0     | :3
			BITCOUNT k 0 9223372036854775807 | :13
			BITCOUNT k 1 1 BIT | :1
			BITCOUNT k 1       | -ERR syntax error`,
		"changes": `
			INCRBYFLOAT f 3.0  | "3"
			INCRBYFLOAT f 0.25 | "3.25"
			INCRBYFLOAT f -5   | "-1.75"
			INCRBYFLOAT f x    | -ERR value is not a valid float
			SET f x            | +OK
			INCRBYFLOAT f 1    | -ERR value is not a valid float
			SET k v NX GET     | nil
			SET k w NX GET     | "v"
			GET k              | "v"
			EXPIRE k 100 XX    | :0
			EXPIRE k 100 NX    | :1
			EXPIRE k 200 NX    | :0
			EXPIRE k 50 GT     | :0
			EXPIRE k 200 GT    | :1
			EXPIRE k 300 LT    | :0
			EXPIRE k 100 LT    | :1
			TTL k              | :100
			EXPIRE k 1 NX XX   | -ERR NX and XX, GT or LT options at the same time are not compatible
			EXPIRE k 1 FOO     | -ERR Unsupported option FOO
			SET {a}1 x         | +OK
			RENAME {a}1 {a}2   | +OK
			RENAME {a}1 {a}2   | -ERR no such key
			GET {a}2           | "x"
			SET {a}3 y         | +OK
			RENAMENX {a}2 {a}3 | :0
			RENAMENX {a}2 {a}4 | :1
			COPY {a}3 {a}4     | :0
			COPY {a}3 {a}4 REPLACE | :1
			MGET {a}3 {a}4     | ["y" "y"]
			COPY {a}9 {a}4     | :0
			RENAME {a}3 {b}3   | +OK
			TOUCH {a}3 {b}3    | :1`,
		"several keys": `
			MSET {a}1 x {a}2 y | +OK
			MGET {a}1 {a}3 {a}2 | ["x" nil "y"]
			EXISTS {a}1 {a}1 {a}3 | :2
			MSETNX {a}3 z {a}1 z | :0
			GET {a}3           | nil
			MSETNX {a}3 z {a}4 z {a}3 u | :1
			GET {a}3           | "u"
			DEL {a}1 {a}1 {a}9 | :1
			UNLINK {a}2        | :1
			EXISTS {a}1 {a}2   | :0
			MSET {a}1 x {b}1 y | +OK
			MGET {a}1 {b}1     | ["x" "y"]
			MSET {a}1          | -ERR wrong number of arguments for 'mset' command
			MSET {a}1 x {a}2   | -ERR wrong number of arguments for 'mset' command`,
		"transactions": `
			EXEC               | -ERR EXEC without MULTI
			DISCARD            | -ERR DISCARD without MULTI
			MULTI              | +OK
			MULTI              | -ERR MULTI calls can not be nested
			EXEC               | []
			MULTI              | +OK
			PING               | +QUEUED
			EXEC               | [+PONG]
			MULTI              | +OK
			PING x             | +QUEUED
			INCR {a}n          | +QUEUED
			DECR {a}n          | +QUEUED
			EXEC               | ["x" :1 :0]
			MULTI              | +OK
			INCR {a}n          | +QUEUED
			MGET {a}n {a}m     | +QUEUED
			GETSET {a}n x      | +QUEUED
			EXEC               | [:1 ["1" nil] "1"]
			MULTI              | +OK
			INCR {a}n          | +QUEUED
			SET {a}m y         | +QUEUED
			EXEC               | -ERR value is not an integer or out of range
			GET {a}m           | nil
			MULTI              | +OK
			SET {a}n 1         | +QUEUED
			DISCARD            | +OK
			GET {a}n           | "x"
			MULTI              | +OK
			EXEC               | []
			MULTI              | +OK
			SET {a}n x         | +QUEUED
			SET {c}n 1         | +QUEUED
			EXEC               | [+OK +OK]
			MULTI              | +OK
			NONSENSE           | -ERR unknown command 'NONSENSE', with args beginning with:
			EXEC               | -EXECABORT Transaction discarded because of previous errors.
			MULTI              | +OK
			SET {a}n 1 NX      | +QUEUED
			SET                | -ERR wrong number of arguments for 'set' command
			DBSIZE             | -UNSUPPORTED 'dbsize' is not supported in a transaction
			WATCH {a}n         | -ERR WATCH inside MULTI is not allowed
			EXEC               | -EXECABORT Transaction discarded because of previous errors.
			WATCH {a}n {a}new  | +OK
			MULTI              | +OK
			SET {a}new 1       | +QUEUED
			EXEC               | [+OK]
			WATCH {a}n {a}new  | +OK
			SET {a}new 2       | +OK
			MULTI              | +OK
			SET {a}new 3       | +QUEUED
			EXEC               | nil
			GET {a}new         | "2"
			WATCH {a}new       | +OK
			SET {a}new 4       | +OK
			UNWATCH            | +OK
			MULTI              | +OK
			SET {a}new 3       | +QUEUED
			EXEC               | [+OK]
			GET {a}n           | "x"`,
		"controls": `
			PING               | +PONG
			PING hello         | "hello"
			PING a b           | -ERR wrong number of arguments for 'ping' command
			ECHO hello         | "hello"
			SELECT 0           | +OK
			SELECT 16          | -ERR DB index is out of range
			READONLY           | +OK
			READWRITE          | +OK
			CLIENT SETINFO LIB-NAME x | +OK
			CLIENT SETNAME me  | +OK
			CLIENT GETNAME     | "me"
			CLIENT ID          | :1
			CLIENT PAUSE       | -UNSUPPORTED unknown subcommand 'PAUSE': Redis has it, but this server does not
			HELLO 4            | -NOPROTO unsupported protocol version
			HELLO 2 AUTH a b   | -ERR AUTH is not needed: this node lets clients in without credentials
			HELLO 2 SETNAME you | ["server" "redis" "version" "7.4.0" "proto" :2 "id" :1 "mode" "cluster" "role" "master" "modules" []]
			CLIENT GETNAME     | "you"
			COMMAND INFO get mset none | [["get" :2 [+readonly +fast] :1 :1 :1 [] [] [["flags" [+RO] "begin_search" ["type" "index" "spec" ["index" :1]] "find_keys" ["type" "range" "spec" ["lastkey" :0 "keystep" :1 "limit" :0]]]] []] ["mset" :-3 [+write +denyoom +fast] :1 :-1 :2 [] [] [["flags" [+RW] "begin_search" ["type" "index" "spec" ["index" :1]] "find_keys" ["type" "range" "spec" ["lastkey" :-1 "keystep" :2 "limit" :0]]]] []] nil]
			COMMAND DOCS       | []
			COMMAND LIST       | -UNSUPPORTED unknown subcommand 'LIST': Redis has it, but this server does not
			SORT k             | -UNSUPPORTED unknown command 'SORT': Redis has it, but this server does not
			CONFIG GET max*y   | ["maxmemory" "0" "maxmemory-policy" "noeviction"]
			CONFIG SET a b     | -UNSUPPORTED Unknown option or number of arguments for CONFIG SET - 'a': this server can set only notify-keyspace-events
			LONGERTHANANYCOMMANDIS | -ERR unknown command 'LONGERTHANANYCOMMANDIS', with args beginning with:
			GET                | -ERR wrong number of arguments for 'get' command`,
		"cluster": `
			CLUSTER KEYSLOT {a}x | :15495
			CLUSTER MYID       | "86f7e437faa5a7fce15d1ddcb9eaeaea377667b8"
			CLUSTER SLOTS      | [[:0 :8191 ["10.0.0.1" :7001 "86f7e437faa5a7fce15d1ddcb9eaeaea377667b8"]] [:8192 :12287 ["10.0.0.2" :7002 "e9d71f5ee7c92d6dc9e92ffdad17b8bd49418f98"]]]
			CLUSTER FAILOVER   | -CLUSTERDOWN UNSUPPORTED unknown subcommand 'FAILOVER': Redis has it, but this server does not`,
	} {
		t.Run(name, func(t *testing.T) {
			var commands, answers []string
			for line := range strings.Lines(strings.TrimSpace(script)) {
				command, answer, _ := strings.Cut(line, "|")
				commands, answers = append(commands, strings.TrimSpace(command)), append(answers, strings.TrimSpace(answer))
			}
			each(t, func(t *testing.T, listen listener) {
				for _, together := range []int{1, len(commands)} {
					s := newStore()
					defer s.commitAll()()
					_, addr := serve(t, listen, s, nil)
					c := dial(t, addr)
					for i, command := range commands {
						if i%together == 0 {
							c.send(commands[i : i+together]...)
						}
						if got := strings.TrimSpace(c.receive()); got != answers[i] {
							t.Errorf("%s, in a pipeline of %d: got %s, want %s", command, together, got, answers[i])
						}
					}
				}
			})
		})
	}
}

func TestExpiryAtATime(t *testing.T) {
	_, addr := serve(t, polledConns, newStore(), nil)
	c := dial(t, addr)
	in := time.UnixMilli(today).Add(time.Hour)
	for _, command := range []string{
		fmt.Sprintf("SET k v EXAT %d", in.Unix()),
		fmt.Sprintf("SET k v PXAT %d", in.UnixMilli()),
		fmt.Sprintf("GETEX k EXAT %d", in.Unix()),
		fmt.Sprintf("EXPIREAT k %d", in.Unix()),
		fmt.Sprintf("PEXPIREAT k %d", in.UnixMilli()),
	} {
		c.want("SET k v", "+OK")
		c.send(command, "TTL k")
		c.receive()
		if got := c.receive(); got != ":3600" {
			t.Errorf("%s: %s seconds are left", command, got)
		}
	}
}

func TestErrorsOfTheStore(t *testing.T) {
	for _, tc := range []struct {
		err  error
		want string
	}{
		{api.Errorf(api.CodeOutcomeUnknown, "may be\nexecuted"), "-UNKNOWN may be executed"},
		{api.Errorf(api.CodeUnavailable, "later"), "-CLUSTERDOWN later"},
		{api.ErrNotPrimary.With("primary", "b"), "-MOVED 12739 10.0.0.2:7002"},
		{api.ErrNotPrimary.With("primary", "mute"), "-CLUSTERDOWN the primary mute does not speak this protocol: set RESP_ADDR on all nodes"},
		{api.ErrNotPrimary.With("primary", "gone"), "-CLUSTERDOWN the primary gone does not speak this protocol: set RESP_ADDR on all nodes"},
		{api.Errorf(api.CodeForbidden, "no"), "-NOPERM no"},
		{api.Errorf(api.CodeUnauthenticated, "no token"), "-NOAUTH no token"},
		{fmt.Errorf("a bug"), "-UNKNOWN internal error: a bug"},
	} {
		s := newStore()
		s.failure = tc.err
		_, addr := serve(t, polledConns, s, nil)
		c := dial(t, addr)
		c.want("GET 1", strings.Replace(tc.want, "12739", fmt.Sprint(clusterkit.Slot("1")), 1))
		c.want("SET 1 v", strings.Replace(tc.want, "12739", fmt.Sprint(clusterkit.Slot("1")), 1))
	}
}

// What a client queues or watches before EXEC is limited, and counts as its memory.
func TestMemoryOfTransactions(t *testing.T) {
	server, addr := serve(t, polledConns, newStore(), withLittleMemory)
	c := dial(t, addr)
	size := littleMemory.Arguments/3 - len("ECHO")
	c.want("MULTI", "+OK")
	for range 3 {
		c.want("ECHO "+strings.Repeat("x", size), "+QUEUED")
	}
	await.True(t, "the queued answer counts as memory", func() bool { return server.opts.Admission.Pooled() >= 3*size })
	c.want("ECHO x", "-LIMIT the transaction is too large: its arguments may have at most 2359296 bytes in total: "+
		"split it, or use a pipeline without MULTI"+littleMemoryHint)
	c.want("ECHO x", "+QUEUED")
	await.True(t, "the commands are freed", func() bool { return server.opts.Admission.Pooled() == 0 })
	c.want("EXEC", "-EXECABORT Transaction discarded because of previous errors.")

	c.want("MULTI", "+OK")
	c.want("DEL"+strings.Repeat(" k", limits.MaxItems-4), "+QUEUED")
	c.want("PING", "+QUEUED")
	c.want("PING", "-"+string(errTransactionItems))
	c.want("DISCARD", "+OK")

	key := strings.Repeat("k", api.MaxKeyBytes)
	for range limits.Small.Batch.Commands {
		c.want("WATCH "+key, "+OK")
	}
	await.True(t, "the watched keys count as memory", func() bool { return server.buffers.Used() >= int64(limits.Small.Batch.Commands*api.MaxKeyBytes) })
	c.send("WATCH k")
	if got := c.receive(); !strings.HasPrefix(got, "-LIMIT the watched keys are too long") {
		t.Errorf("one more key: %s", got)
	}
	c.want("UNWATCH", "+OK")
	maxKeys := server.opts.Admission.Limits.Keys
	c.want("WATCH"+strings.Repeat(" k", maxKeys+1), fmt.Sprintf("-LIMIT too many keys are watched: at most %d are allowed, and these were not added", maxKeys))
	c.want("WATCH k", "+OK")
}

// A transaction of a client that knows the slots is redirected when its first key belongs to
// another primary. For other clients, the node forwards it.
func TestTransactionsOfAnotherPrimary(t *testing.T) {
	_, addr := serve(t, polledConns, newStore(), nil)
	c := dial(t, addr)
	key := "0"
	for n := 0; clusterkit.Slot(key)*4/clusterkit.MaxPartitions != 2; n++ {
		key = fmt.Sprint(n)
	}
	c.want("MULTI", "+OK")
	c.want("SET "+key+" v", "+QUEUED")
	c.want("EXEC", "[+OK]")
	c.want("READONLY", "+OK")
	c.want("MULTI", "+OK")
	c.want("SET "+key+" v", fmt.Sprintf("-MOVED %d 10.0.0.2:7002", clusterkit.Slot(key)))
	c.want("EXEC", "-EXECABORT Transaction discarded because of previous errors.")
}

func TestClusterCommands(t *testing.T) {
	_, addr := serve(t, polledConns, newStore(), nil)
	c := dial(t, addr)
	for command, want := range map[string][]string{
		"CLUSTER NODES": {
			`86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 10.0.0.1:7001@0 myself,master - 0 0 7 connected 0-8191\n`,
			`e9d71f5ee7c92d6dc9e92ffdad17b8bd49418f98 10.0.0.2:7002@0 master - 0 0 7 connected 8192-12287\n`,
		},
		"CLUSTER SHARDS": {`["slots" [:0 :8191] "nodes" [["id" "86f7e437faa5a7fce15d1ddcb9eaeaea377667b8" "port" :7001 "ip" "10.0.0.1"`, `"health" "online"`},
		"CLUSTER INFO":   {"cluster_state:fail", "cluster_slots_assigned:12288", "cluster_known_nodes:3", "cluster_size:2"},
		"INFO":           {"redis_mode:cluster", "connected_clients:1"},
		"COMMAND":        {`["cluster" :-2`},
	} {
		c.send(command)
		got := c.receive()
		for _, part := range want {
			if !strings.Contains(got, part) {
				t.Errorf("%s: %s\nlacks %s", command, got, part)
			}
		}
	}
}

// Every slot must belong to the partition to which the hash assigns its keys.
func TestSlotsOfPartitions(t *testing.T) {
	for _, count := range []int{1, 3, 16, 1000, slots} {
		next := 0
		for p := range count {
			for slot := firstSlot(p, count); slot < firstSlot(p+1, count); slot++ {
				if slot != next || slot*count/slots != p {
					t.Fatalf("of %d partitions, %d has slot %d", count, p, slot)
				}
				next++
			}
		}
		if next != slots {
			t.Fatalf("%d partitions have %d slots", count, next)
		}
	}
}

func TestInlineKeyWithAUnicodeSpace(t *testing.T) {
	_, addr := serve(t, polledConns, newStore(), nil)
	c := dial(t, addr)
	c.want("SET a v", "+OK")
	fmt.Fprint(c.conn, "DEL a\u00a0b\r\n")
	if got := c.receive(); got != ":0" {
		t.Errorf("another key was deleted: %s", got)
	}
}

func TestFlushAll(t *testing.T) {
	_, addr := serve(t, polledConns, newStore(), nil)
	c := dial(t, addr)
	c.want("SET k v", "+OK")
	c.want("FLUSHALL", "-UNSUPPORTED FLUSHALL is disabled: start the nodes with ALLOW_FLUSH=true")
	c.want("KEYS *", `["k"]`)

	each(t, func(t *testing.T, listen listener) {
		_, addr := serve(t, listen, newStore(), func(o *Options) { o.AllowFlush = true })
		c := dial(t, addr)
		for _, flush := range []string{"FLUSHALL", "FLUSHALL sync", "FLUSHDB ASYNC"} {
			c.want("MSET {a}1 v {a}2 v {a}3 v", "+OK")
			c.want("FLUSHALL NOW", "-ERR syntax error")
			c.want("KEYS *", `["{a}1" "{a}2" "{a}3"]`)
			c.want(flush, "+OK")
			c.want("KEYS *", "[]")
		}
		// A client of this port flushes the whole cluster, even if it knows the slots.
		c.want("SET local v", "+OK")
		c.want("SET other v", "+OK")
		c.want("READONLY", "+OK")
		c.want("FLUSHALL", "+OK")
		dial(t, addr).want("KEYS *", `[]`)
	})
}

// On the port for cluster clients, a connection that never asked for the slots is treated as if it had.
func TestPortForClusterClients(t *testing.T) {
	s, m := newStore(), testMap()
	s.put("local", nil)
	s.put("other", nil)
	m.Nodes[1].Services[ClusterService] = "10.0.0.2:8002"
	server, plainAddr := serve(t, polledConns, s, func(o *Options) {
		o.Map = func() *clusterkit.Map { return m }
		o.AllowFlush = true
	})
	port := polledConns(t)
	port.Cluster = true
	go func() { _ = server.Serve(port) }() // Shutdown waits for it
	plain, cluster := dial(t, plainAddr), dial(t, port.Addr().String())

	plain.want("KEYS *", `["local" "other"]`)
	cluster.want("KEYS *", `["local"]`)
	cluster.want("MULTI", "+OK")
	cluster.want("GET 1", fmt.Sprintf("-MOVED %d 10.0.0.2:8002", clusterkit.Slot("1")))
	plain.send("CLUSTER SLOTS")
	if got := plain.receive(); !strings.Contains(got, `"10.0.0.1" :7001`) || !strings.Contains(got, `"10.0.0.2" :8002`) {
		t.Errorf("the slots must name the second port of each node: %s", got)
	}
	cluster.want("DISCARD", "+OK")
	cluster.want("FLUSHALL", "+OK")
	plain.want("KEYS *", `["other"]`)
}

func TestWithoutThatPortTheClusterIsOneShard(t *testing.T) {
	m := testMap()
	m.Nodes[1].Services = map[string]string{Service: "10.0.0.2:7002"}
	m.Partitions[2].Primary = "a"
	_, addr := serve(t, polledConns, newStore(), func(o *Options) { o.Map = func() *clusterkit.Map { return m } })
	c := dial(t, addr)
	a, b := idOf("a"), idOf("b")
	c.want("CLUSTER SLOTS", fmt.Sprintf(`[[:0 :16383 ["10.0.0.1" :7001 %q] ["10.0.0.2" :7002 %q]]]`, a, b))
	c.want("CLUSTER NODES", fmt.Sprintf("%q", a+" 10.0.0.1:7001@0 myself,master - 0 0 7 connected 0-16383\n"+b+" 10.0.0.2:7002@0 slave "+a+" 0 0 7 connected\n"))
	c.want("CLUSTER SHARDS", fmt.Sprintf(`[["slots" [:0 :16383] "nodes" [`+
		`["id" %q "port" :7001 "ip" "10.0.0.1" "endpoint" "10.0.0.1" "role" "master" "replication-offset" :0 "health" "online"] `+
		`["id" %q "port" :7002 "ip" "10.0.0.2" "endpoint" "10.0.0.2" "role" "replica" "replication-offset" :0 "health" "online"]]]]`, a, b))
}
