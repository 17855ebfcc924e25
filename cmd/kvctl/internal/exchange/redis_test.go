package exchange

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
)

const redisPassword = "se/cr#et@%"

// startRedis returns a client for a new server.
func startRedis(t *testing.T, db int) *redis.Client {
	t.Helper()
	silenceRedis()
	addr := realserver.StartRedis(t, "--requirepass", redisPassword).Addr
	c := redis.NewClient(&redis.Options{Addr: addr, Password: redisPassword, DB: db, MaxRetries: 50})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestRedisGivesItsKeysAndNamesTheRest(t *testing.T) {
	c := startRedis(t, 2)
	for _, command := range [][]any{
		{"set", "\xff", "\x00\r\n"}, {"set", "empty", ""}, {"set", "session", "1", "ex", 3600}, {"lpush", "queue\x1b", "x"},
		{"setrange", "huge", api.MaxLargeValueBytes, "x"}, {"set", "", "x"}, {"set", "elsewhere", "x"}, {"move", "elsewhere", 0},
	} {
		if err := c.Do(t.Context(), command...).Err(); err != nil {
			t.Fatal(err)
		}
	}
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	readWith := func(password string) (*collector, error) {
		server, err := ParseRedis("redis://:"+password+"@"+c.Options().Addr+"/2", "", time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		got := new(collector)
		return got, server.Read(t.Context(), func() time.Time { return now }, got)
	}
	got, err := readWith(redisPassword)
	for i, r := range got.records {
		got.records[i].Expires = r.Expires.Round(10 * time.Minute)
	}
	if want := "empty= queue\x1b= session=1@2030-01-01T01:00:00Z \xff=\x00\r\n"; err != nil || got.String() != want {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
	for _, want := range []string{`"huge" in database 2: the value has more`, "key is empty", "database 0 is not imported"} {
		if !strings.Contains(got.said, want) {
			t.Errorf("%q lacks %q", got.said, want)
		}
	}
	whole, err := ParseRedis("redis://"+c.Options().Addr, redisPassword, time.Minute)
	if err == nil {
		got = new(collector)
		err = whole.Read(t.Context(), time.Now, got)
	}
	in := map[string]int{}
	for _, r := range got.records {
		in[r.Key] = r.Database
	}
	if want := map[string]int{"elsewhere": 0, "empty": 2, "queue\x1b": 2, "session": 2, "\xff": 2}; err != nil || !maps.Equal(in, want) {
		t.Errorf("without a database in the URL: %v, %v", in, err)
	}
	for _, wrong := range []string{"", "wrong"} {
		if _, err := readWith(wrong); err == nil || !strings.Contains(err.Error(), "rejected the login") {
			t.Errorf("password %q: %v", wrong, err)
		}
	}
}

func TestARedisClusterIsReadWholeOrNotAtAll(t *testing.T) {
	const (
		first   = "a :7000@17000 myself,master - 0 0 1 connected 0-99 101-16383"
		second  = "\nb ::1:7001@17001 master - 0 0 2 connected 100"
		replica = "\nc ::1:7002@17002 slave b 0 0 2 connected\n"
	)
	got, err := parsePrimaries(first+second+replica, "self:7000")
	if want := map[string]string{"self:7000": "0-99 101-16383", "[::1]:7001": "100"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
	for nodes, want := range map[string]string{first + replica: "only 16383", first + " [5->-b]" + second: "moving"} {
		if _, err := parsePrimaries(nodes, "self:7000"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", nodes, err, want)
		}
	}
}
