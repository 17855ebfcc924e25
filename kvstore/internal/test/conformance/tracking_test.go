package conformance_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// trackingScripts run on new connections. The first speaks version 3, and the second only writes.
// K stands for the beginning of the script's keys, and PUSH waits for an invalidation. A script shows
// that a write is not reported by ending with one that is.
var trackingScripts = []string{
	"CLIENT TRACKINGINFO;CLIENT GETREDIR;CLIENT CACHING YES;CLIENT TRACKING;CLIENT TRACKING MAYBE;CLIENT TRACKING ON NOPE;CLIENT TRACKING ON PREFIX;" +
		"CLIENT TRACKING ON PREFIX a;CLIENT TRACKING ON BCAST OPTIN;CLIENT TRACKING ON OPTIN OPTOUT;CLIENT TRACKING OFF BCAST;CLIENT TRACKINGINFO x",
	"CLIENT TRACKING ON OPTIN NOLOOP;CLIENT GETREDIR;CLIENT CACHING NO;CLIENT CACHING x;CLIENT CACHING yes;CLIENT TRACKINGINFO;PING;CLIENT TRACKINGINFO;" +
		"CLIENT TRACKING ON OPTOUT;CLIENT TRACKING ON BCAST;CLIENT TRACKING ON;CLIENT TRACKINGINFO;CLIENT TRACKING ON OPTOUT;CLIENT CACHING YES;CLIENT CACHING NO;" +
		"CLIENT TRACKINGINFO;CLIENT TRACKING OFF;CLIENT TRACKINGINFO",
	"CLIENT TRACKING ON BCAST PREFIX ab PREFIX a;CLIENT TRACKING ON BCAST PREFIX z PREFIX y;CLIENT TRACKING ON BCAST PREFIX zz;CLIENT TRACKING ON BCAST PREFIX x;" +
		"CLIENT TRACKINGINFO;CLIENT TRACKING ON;CLIENT TRACKING OFF;CLIENT TRACKING ON BCAST;CLIENT TRACKINGINFO",
	"CLIENT TRACKING ON;GET Ka;2:SET Ka 1;PUSH;2:SET Ka 2;MGET Kb Kc;2:SET Kc 1;PUSH;STRLEN Ka;2:DEL Ka;PUSH;2:RENAME Kc Kb;PUSH",
	"2:SET Ka 1;CLIENT TRACKING ON;GET Ka;2:PEXPIRE Ka 100000;PUSH;GET Ka;2:MULTI;2:INCR Ka;2:EXEC;PUSH",
	"CLIENT TRACKING ON;GET a;2:MSET a 1 b 1 c 1 d 1;PUSH;GET b;2:MULTI;2:INCR a;2:INCR b;2:EXEC;PUSH;MULTI;GET c;SET e 1;EXEC;2:DEL c d;PUSH",
	"CLIENT TRACKING ON;GET Ka;SET Ka 1;PUSH;GETSET Kb 1;2:SET Kb 2;GET Kc;2:SET Kc 1;PUSH",
	"CLIENT TRACKING ON OPTIN;GET Ka;CLIENT CACHING YES;GET Kb;GET Kc;2:SET Ka 1;2:SET Kc 1;2:SET Kb 1;PUSH",
	"CLIENT TRACKING ON OPTIN;CLIENT CACHING YES;MULTI;PTTL Ka;GET Kb;EXEC;GET Kc;2:SET Kc 1;2:SET Ka 1;PUSH;2:SET Kb 1;PUSH",
	"CLIENT TRACKING ON OPTIN;MULTI;GET Ka;CLIENT CACHING YES;GET Kb;EXEC;2:SET Ka 1;2:SET Kb 1;PUSH",
	"CLIENT TRACKING ON OPTOUT;CLIENT CACHING NO;GET Ka;GET Kb;2:SET Ka 1;2:SET Kb 1;PUSH",
	"CLIENT TRACKING ON;MULTI;GET Ka;DISCARD;GET Kb;2:SET Ka 1;2:SET Kb 1;PUSH",
	"CLIENT TRACKING ON NOLOOP;MGET Ka Kb Kc Kd;SET Ka 1;MULTI;INCR Kb;EXEC;DEL Kc;SETNX Kd 1;2:SET Kc 1;PUSH",
	"CLIENT TRACKING ON BCAST PREFIX Ka;2:SET Kb 1;2:SET Ka1 1;PUSH;SET Ka2 1;PUSH;2:DEL Ka1;PUSH",
	"CLIENT TRACKING ON BCAST NOLOOP PREFIX K;SET Ka 1;INCR Ka;SETNX Ka 1;MSET Kb 1 Kc 1;DEL Kb Kc;2:SET Ka 1;PUSH",
	"CLIENT TRACKING ON BCAST NOLOOP PREFIX K;SET Ka 1 PX 20;PUSH",
	"CLIENT TRACKING ON;GET Ka;CLIENT TRACKING OFF;2:SET Ka 1;PING",
	"CLIENT TRACKING ON;SELECT 1;GET Ka;2:SELECT 1;2:SET Ka 1;PUSH;GET Ka;2:SELECT 2;2:SET Ka 2;PUSH;GET Ka;2:DEL Ka;PUSH",
	"COMMAND GETKEYS MSET a 1 b 2;COMMAND GETKEYS NOPE a;COMMAND GETKEYS ECHO a;COMMAND GETKEYS GET a b",
	"CLIENT TRACKING ON;GET Ka;FLUSHALL;PUSH",
}

// transcript plays a script, and returns the replies and then the invalidations.
func transcript(t *testing.T, addr, script string) []string {
	conns := server{rawredis.Dial(t, addr), rawredis.Dial(t, addr)}
	defer conns[0].Socket.Close()
	conns[0].Do(rawredis.Steps("HELLO 3"))
	var replies, pushes []string
	awaited := 0
	// read returns the rest of an invalidation, or else the reply.
	read := func(w *rawredis.Conn, v rawredis.Value) (reply string) {
		if v.Raw[0] != '>' {
			return v.Raw
		}
		pushes = append(pushes, v.Raw+w.Read().Raw+w.Read().Raw)
		return ""
	}
	for _, s := range rawredis.Steps(script) {
		w := conns[s.Conn]
		if s.Args[0] == "PUSH" {
			for awaited++; len(pushes) < awaited; {
				replies = append(replies, read(w, w.Read()))
			}
			continue
		}
		reply := read(w, w.Do([]rawredis.Step{s})[0])
		for reply == "" {
			reply = read(w, w.Read())
		}
		replies = append(replies, strings.Join(s.Args, " ")+": "+reply)
	}
	return append(slices.DeleteFunc(replies, func(r string) bool { return r == "" }), pushes...)
}

func TestTrackingAgainstRedis(t *testing.T) {
	t.Parallel()
	theirs, ours := startRedis(t), testworld.Start(t, testworld.OnLoopback(t))
	ours.ForbidPanics()
	for i, script := range trackingScripts {
		script = strings.ReplaceAll(script, " K", fmt.Sprintf(" {%d}", i))
		if got, want := transcript(t, ours.RedisAddr, script), transcript(t, theirs, script); !slices.Equal(got, want) {
			t.Errorf("%s\n got %q\nwant %q", script, got, want)
		}
	}
}
