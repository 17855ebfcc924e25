package exchange

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// newerRedis imitates a server whose fields can expire. It passes most commands to a real Redis,
// which may be older. Each field whose name begins with "temp" expires.
type newerRedis struct {
	// counter ends each line of the keyspace in INFO. Without it, the user may not run INFO.
	counter string
	// allowed is the one of the fieldTTLCommands that the user may run, if any.
	allowed string
	// beforeTTL runs before the server tells the expiry of a field.
	beforeTTL func(field string)
}

func (n newerRedis) start(t *testing.T, backend *redis.Client) (addr string) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			in := bufio.NewReader(client)
			for command := readCommand(in); command != nil; command = readCommand(in) {
				_, _ = io.WriteString(client, inRESP(n.answer(t, backend, command)))
			}
			_ = client.Close()
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		running.Wait()
	})
	return listener.Addr().String()
}

var keyspaceCounts = regexp.MustCompile(`(?m)^(db\d+:keys=\d+)[^\r]*`)

func (n newerRedis) answer(t *testing.T, backend *redis.Client, command []any) any {
	name := command[0].(string)
	tellsTTL := slices.Contains(fieldTTLCommands, name)
	switch {
	case name == "hello":
		return []any{"mode", "standalone"}
	case tellsTTL && name != n.allowed, name == "info" && n.counter == "":
		return errors.New("NOPERM User app has no permissions to run the '" + name + "' command")
	case name == "info" && slices.Contains(command, "modules"):
		return "# search_index\r\nsearch_number_of_indexes:2\r\n"
	case name == "info":
		return keyspaceCounts.ReplaceAllString(backend.Info(t.Context()).Val(), "${1},expires=0,avg_ttl=0,"+n.counter)
	case tellsTTL:
		if n.beforeTTL != nil {
			n.beforeTTL(command[4].(string))
		}
		stored := backend.HGetAll(t.Context(), command[1].(string)).Val()
		var ttls []any
		for _, field := range command[4:] {
			ttl := int64(fieldIsPermanent)
			if _, exists := stored[field.(string)]; !exists {
				ttl = fieldIsGone
			} else if strings.HasPrefix(field.(string), "temp") {
				ttl = 60
			}
			ttls = append(ttls, ttl)
		}
		return ttls
	}
	answer, err := backend.Do(t.Context(), command...).Result()
	if err != nil {
		return err
	}
	return answer
}

// readCommand returns nil when the connection has ended.
func readCommand(in *bufio.Reader) (command []any) {
	var words, size int
	_, err := fmt.Fscanf(in, "*%d\r\n", &words)
	for i := 0; i < words && err == nil; i++ {
		if _, err = fmt.Fscanf(in, "$%d\r\n", &size); err == nil {
			word := make([]byte, size+len("\r\n"))
			_, err = io.ReadFull(in, word)
			command = append(command, string(word[:size]))
		}
	}
	if err != nil {
		return nil
	}
	return command
}

func inRESP(answer any) string {
	switch answer := answer.(type) {
	case error:
		return "-" + answer.Error() + "\r\n"
	case int64:
		return fmt.Sprintf(":%d\r\n", answer)
	case []any:
		parts := []string{fmt.Sprintf("*%d\r\n", len(answer))}
		for _, item := range answer {
			parts = append(parts, inRESP(item))
		}
		return strings.Join(parts, "")
	default:
		return fmt.Sprintf("$%d\r\n%s\r\n", len(answer.(string)), answer)
	}
}

// startBackend returns a client for a new Redis, whose answers have the forms of RESP2.
func startBackend(t *testing.T) *redis.Client {
	t.Helper()
	backend := redis.NewClient(&redis.Options{Addr: startRedisProcess(t).addr, Protocol: 2, ReadTimeout: time.Minute})
	t.Cleanup(func() { _ = backend.Close() })
	return backend
}

// readHashes returns the number of fields by key, followed by all that the import has said.
func readHashes(t *testing.T, addr string, choice ExpiringFields) string {
	t.Helper()
	server, err := ParseRedis("redis://"+addr, "", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	server.ExpiringFields = choice
	var sink collector
	if err := server.Read(t.Context(), time.Now, &sink); err != nil {
		return sink.said + "failed: " + err.Error()
	}
	keys, err := sink.gathered()
	if err != nil {
		t.Fatal(err)
	}
	lengths := map[string]int{}
	for key, r := range keys {
		lengths[key] = len(r.Part.Elements)
	}
	return fmt.Sprint(lengths, "\n", sink.said)
}

func TestFieldsThatExpireNeverBecomePermanentUnasked(t *testing.T) {
	t.Parallel()
	backend := startBackend(t)
	fillRedis(t, backend,
		`for i = 1, n do call('hset', 'large', i, 'v') end call('hset', 'large', 'temp', 'v')`,
		`call('hset', 'small', 'name', 'Ann', 'temp', 'v') call('hset', 'only', 'temp', 'v') call('hset', 'plain', 'name', 'Bob')`,
	)
	const all = "map[large:2101 only:1 plain:1 small:2]"
	named := []string{`"large": with fields that expire`, `"small": with fields`, `"only": with fields`, "failed: the hashes named above"}
	for name, tc := range map[string]struct {
		server newerRedis
		choice ExpiringFields
		want   []string
	}{
		"Redis 7.4":     {newerRedis{counter: "subexpiry=3", allowed: "hpttl"}, "", named},
		"only HTTL":     {newerRedis{allowed: "httl"}, "", named},
		"keep":          {newerRedis{allowed: "hpttl"}, KeepFields, []string{all, `"large": with expiring fields that become`, `"small": with expiring`}},
		"drop":          {newerRedis{allowed: "hpttl"}, DropFields, []string{"map[large:2100 plain:1 small:1]", `"small": without their`, `"only": skipped, because all fields`}},
		"only INFO":     {newerRedis{counter: "subexpiry=3"}, "", []string{"failed: hashes have fields that expire (INFO counts 3)", "+hpttl"}},
		"Valkey 9":      {newerRedis{counter: "keys_with_volatile_items=3"}, DropFields, []string{"failed: hashes have fields"}},
		"INFO counts 0": {newerRedis{counter: "subexpiry=0"}, "", []string{all, "search indexes of the server (2)"}},
		"no rights":     {newerRedis{}, "", []string{"failed: hashes may have fields", "--expiring-fields keep"}},
		"keep blindly":  {newerRedis{}, KeepFields, []string{all, "such fields become permanent"}},
	} {
		got := readHashes(t, tc.server.start(t, backend), tc.choice)
		for _, want := range tc.want {
			if !strings.Contains(got, want) || strings.Contains(got, `"plain"`) {
				t.Errorf("%s: %s\nwant %s", name, got, want)
			}
		}
	}
}

func TestAHashIsReadAgainIfAFieldExpiresMeanwhile(t *testing.T) {
	t.Parallel()
	backend := startBackend(t)
	fillRedis(t, backend, `call('hset', 'hash', 'temp', 'v')`)
	server := newerRedis{allowed: "hpttl", beforeTTL: func(field string) {
		if field == "temp" {
			backend.HSet(t.Context(), "hash", "a", "1", "b", "2")
			backend.HDel(t.Context(), "hash", "temp")
		}
	}}
	if got := readHashes(t, server.start(t, backend), ""); !strings.HasPrefix(got, "map[hash:2]") {
		t.Error(got)
	}
}

func TestRedisNamesItsFunctionsAndServesAUserThatOnlyReads(t *testing.T) {
	t.Parallel()
	server := startRedisProcess(t)
	server.do("hset", "hash", "a", "1")
	server.do("function", "load", "#!lua name=mine\nredis.register_function('one', function() return 1 end)")
	server.do("acl", "setuser", "reader", "on", ">secret", "~*", "+@read")
	if got := readHashes(t, server.addr, ""); !strings.Contains(got, "function libraries of the server (1) are not imported") {
		t.Error(got)
	}
	if got := readHashes(t, "reader:secret@"+server.addr, ""); !strings.HasPrefix(got, "map[hash:1]") || !strings.Contains(got, "functions") {
		t.Error(got)
	}
}
