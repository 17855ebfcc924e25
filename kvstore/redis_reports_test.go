package kvstore_test

import (
	"regexp"
	"slices"
	"testing"
	"time"
)

// SLOWLOG and CLIENT LIST have the errors and the fields of Redis.
func TestReportsAgainstRedis(t *testing.T) {
	t.Parallel()
	theirs := dialWire(t, startRedis(t))
	ours := dialWire(t, start(t, onLoopback(t)).redisAddr)
	script := steps("SLOWLOG;SLOWLOG NOPE;SLOWLOG GET -2;SLOWLOG GET x;SLOWLOG get 1 2;SLOWLOG LEN 1;SLOWLOG RESET 1;SLOWLOG HELP 1;" +
		"SLOWLOG GET 0;SLOWLOG RESET;CLIENT INFO 1;CLIENT LIST x;CLIENT LIST TYPE;CLIENT LIST TYPE x;CLIENT LIST TYPE pubsub;" +
		"CLIENT LIST TYPE Replica;CLIENT LIST TYPE normal ID 1;CLIENT LIST ID;CLIENT LIST ID x;CLIENT LIST ID 0 -1 99999")
	want := theirs.do(script)
	for i, got := range ours.do(script) {
		if got.raw != want[i].raw {
			t.Errorf("%q: got %q, want %q", script[i].args, got.raw, want[i].raw)
		}
	}

	fieldNames := regexp.MustCompile(`[a-z-]+=`)
	script = steps("CLIENT INFO;CLIENT LIST TYPE normal")
	want = theirs.do(script)
	for i, got := range ours.do(script) {
		wanted := append(fieldNames.FindAllString(want[0].text, -1), "lib-name=", "lib-ver=")
		if !slices.Equal(fieldNames.FindAllString(got.text, -1), wanted) || got.raw[0] != want[i].raw[0] {
			t.Errorf("%q: got %q, want the fields of %q", script[i].args, got.raw, want[i].raw)
		}
	}
}

func TestSlowLogFollowsTheSetting(t *testing.T) {
	t.Parallel()
	node := start(t, onLoopback(t))
	conn := dialWire(t, node.redisAddr)
	for threshold, want := range map[time.Duration]bool{0: false, time.Nanosecond: true} {
		node.SetSlowRequest(threshold)
		length := conn.do(steps("SLOWLOG RESET;SET k v;SLOWLOG LEN"))[2].text
		if logged := length != "0"; logged != want {
			t.Errorf("with the threshold %v, the log has %s entries", threshold, length)
		}
	}
}
