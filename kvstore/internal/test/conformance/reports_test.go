package conformance_test

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// SLOWLOG and CLIENT LIST have the errors and the fields of Redis.
func TestReportsAgainstRedis(t *testing.T) {
	t.Parallel()
	theirs := rawredis.Dial(t, startRedis(t))
	ours := rawredis.Dial(t, testworld.Start(t, testworld.OnLoopback(t)).RedisAddr)
	script := rawredis.Steps("SLOWLOG;SLOWLOG NOPE;SLOWLOG GET -2;SLOWLOG GET x;SLOWLOG get 1 2;SLOWLOG LEN 1;SLOWLOG RESET 1;SLOWLOG HELP 1;" +
		"SLOWLOG GET 0;SLOWLOG RESET;CLIENT INFO 1;CLIENT LIST x;CLIENT LIST TYPE;CLIENT LIST TYPE x;CLIENT LIST TYPE pubsub;" +
		"CLIENT LIST TYPE Replica;CLIENT LIST TYPE normal ID 1;CLIENT LIST ID;CLIENT LIST ID x;CLIENT LIST ID 0 -1 99999")
	want := theirs.Do(script)
	for i, got := range ours.Do(script) {
		if got.Raw != want[i].Raw {
			t.Errorf("%q: got %q, want %q", script[i].Args, got.Raw, want[i].Raw)
		}
	}

	fieldNames := regexp.MustCompile(`[a-z-]+=`)
	script = rawredis.Steps("CLIENT INFO;CLIENT LIST TYPE normal")
	want = theirs.Do(script)
	for i, got := range ours.Do(script) {
		wanted := append(fieldNames.FindAllString(want[0].Text, -1), "lib-name=", "lib-ver=")
		if !slices.Equal(fieldNames.FindAllString(got.Text, -1), wanted) || got.Raw[0] != want[i].Raw[0] {
			t.Errorf("%q: got %q, want the fields of %q", script[i].Args, got.Raw, want[i].Raw)
		}
	}
}

func TestSlowLogFollowsTheSetting(t *testing.T) {
	t.Parallel()
	node := testworld.Start(t, testworld.OnLoopback(t))
	conn := rawredis.Dial(t, node.RedisAddr)
	for threshold, want := range map[time.Duration]bool{0: false, time.Nanosecond: true} {
		node.SetSlowRequest(threshold)
		length := conn.Do(rawredis.Steps("SLOWLOG RESET;SET k v;SLOWLOG LEN"))[2].Text
		if logged := length != "0"; logged != want {
			t.Errorf("with the threshold %v, the log has %s entries", threshold, length)
		}
	}
}
