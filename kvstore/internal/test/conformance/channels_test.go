package conformance_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// channelScripts run on two new connections, in both versions of the protocol. A "|" ends a pipeline.
// Commands for the second connection begin with "2:", and go to another node.
var channelScripts = []string{
	"SUBSCRIBE a b a|2:PUBLISH a 1;2:PUBLISH c 2;2:PUBLISH b ;2:SPUBLISH a 3|UNSUBSCRIBE b c|2:PUBLISH b 4|UNSUBSCRIBE|UNSUBSCRIBE|UNSUBSCRIBE a b|GET k",
	"PSUBSCRIBE a* [x-z]?|SUBSCRIBE ab|2:PUBLISH ab 1;2:PUBLISH y1 2;2:PUBLISH y 3|PUNSUBSCRIBE a* b*|PUNSUBSCRIBE|PUNSUBSCRIBE|UNSUBSCRIBE",
	"SSUBSCRIBE a b|SUBSCRIBE a|PSUBSCRIBE *|2:SPUBLISH a 1;2:PUBLISH b 2|SUNSUBSCRIBE a|UNSUBSCRIBE;PUNSUBSCRIBE|GET k|SUNSUBSCRIBE|SUNSUBSCRIBE|GET k",
	"SUBSCRIBE |2:PUBLISH  \x00\r\n\xff|SUBSCRIBE \xff\r\n|2:PUBLISH \xff\r\n 1;2:PUBSUB NUMSUB \xff\r\n ",
	"SUBSCRIBE a|PING|PING x|PING x y|GET k|GET|NOPE|CLIENT GETNAME|PUBLISH b 1|PUBSUB NUMPAT|MULTI;DISCARD|EXEC|SELECT 1|ECHO x",
	"SUBSCRIBE|PSUBSCRIBE|SSUBSCRIBE|PUBLISH a|SPUBLISH a b c|PUBSUB|PUBSUB NOPE|PUBSUB NUMPAT x|PUBSUB CHANNELS a b|PUBSUB HELP x|RESET x",
	"SET k 1;SUBSCRIBE a;PING;UNSUBSCRIBE;GET k;PUBLISH a 1;DEL k",
	"SUBSCRIBE a|PSUBSCRIBE p* q*|SSUBSCRIBE s|2:PUBSUB CHANNELS;2:PUBSUB CHANNELS b*;2:PUBSUB CHANNELS ;2:PUBSUB NUMSUB;2:PUBSUB NUMSUB a s a p*;" +
		"2:PUBSUB NUMPAT;2:PUBSUB SHARDCHANNELS;2:PUBSUB SHARDCHANNELS ?;2:PUBSUB SHARDNUMSUB s a",
	"2:HELLO 3|2:PSUBSCRIBE p*;2:SUBSCRIBE a|PSUBSCRIBE p* q*;SUBSCRIBE a|2:PUBSUB NUMPAT;2:PUBSUB NUMSUB a;2:PUBSUB CHANNELS",
	"SELECT 1;CLIENT SETNAME x;SET k 1;SUBSCRIBE a|RESET|2:PUBLISH a 1|GET k;CLIENT GETNAME;MULTI;RESET;EXEC;SELECT 1;DEL k",
	"SELECT 2;SUBSCRIBE a|2:SELECT 3;2:PUBLISH a 1",
	"SUBSCRIBE a|2:MULTI;2:SET k 1;2:PUBLISH a 1;2:PUBLISH b 2;2:DEL k;2:PUBLISH a 3;2:EXEC;2:PUBLISH a 4|2:MULTI;2:PUBLISH a 5;2:EXEC",
	"SUBSCRIBE a|2:MULTI;2:PUBLISH a 1;2:DISCARD|2:MULTI;2:PUBLISH a 2;2:NOPE;2:EXEC|2:WATCH k;2:SET k 1;2:MULTI;2:PUBLISH a 3;2:EXEC;2:DEL k",
	"SUBSCRIBE a|2:PUBLISH a 1;2:INCR k;2:MULTI;2:PUBLISH a 2;2:INCR l;2:EXEC;2:INCR m;2:PUBLISH a 3;2:MULTI;2:PUBLISH a 4;2:EXEC;2:INCR n;2:DEL k l m n",
	"SUBSCRIBE a;SSUBSCRIBE a|2:EVAL redis.call('publish','a',1)redis.call('set',KEYS[1],2)redis.call('SPUBLISH','a',ARGV[1])return{1,{2}} 1 k 3;2:DEL k",
	"SUBSCRIBE a|2:MULTI;2:PUBLISH a 1;2:EVAL redis.call('publish','a',2) 0;2:PUBLISH a 3;2:EXEC|2:EVAL redis.call('publish','a',4)return{err='NO\\32way'} 0",
	"EVAL return(redis.call('publish','a',1)) 0|EVAL return(redis.pcall('publish','a')) 0|EVAL_RO return(redis.pcall('publish','a',1)) 0",
	"CLIENT TRACKING ON REDIRECT x|CLIENT TRACKING ON REDIRECT 99999|CLIENT TRACKING ON REDIRECT 0|CLIENT TRACKING ON REDIRECT",
}

// channelTranscript plays a script, and returns what each connection has received after each pipeline.
func channelTranscript(conns server, script string) (lines []string) {
	for pipeline := range strings.SplitSeq(script, "|") {
		sender := rawredis.Steps(pipeline)[0].Conn
		conns[sender].Send(pipeline)
		for _, conn := range []int{sender, 1 - sender} {
			for _, v := range conns[conn].Drain() {
				if !strings.Contains(pipeline, "HELLO") {
					lines = append(lines, strconv.Itoa(1+conn)+": "+v.Raw)
				}
			}
		}
	}
	for _, conn := range conns {
		conn.Do(rawredis.Steps("RESET")) // so that the next script finds no subscription
		conn.Socket.Close()
	}
	return lines
}

func TestChannelsAgainstRedis(t *testing.T) {
	t.Parallel()
	theirs := startRedis(t)
	nodes := testworld.StartThree(t, testworld.OnLoopback(t))
	for _, hello := range []string{"HELLO 2|2:HELLO 2|", "HELLO 3|2:HELLO 3|"} {
		for _, script := range channelScripts {
			got := channelTranscript(server{nodes[0].RawRedis(), nodes[1].RawRedis()}, hello+script)
			want := channelTranscript(server{rawredis.Dial(t, theirs), rawredis.Dial(t, theirs)}, hello+script)
			if !slices.Equal(got, want) {
				t.Errorf("%q\n got %q\nwant %q", hello+script, got, want)
			}
		}
	}

	// The target of a redirection is on the same node.
	redirected := func(addr, hello string) (lines []string) {
		target := rawredis.Dial(t, addr)
		reader := rawredis.Dial(t, addr)
		id := target.Do(rawredis.Steps(hello + ";CLIENT ID"))[1].Text
		target.Send("SUBSCRIBE __redis__:invalidate")
		target.ReadPush()
		for _, v := range reader.Do(rawredis.Steps("CLIENT TRACKING ON REDIRECT " + id + ";CLIENT GETREDIR;GET cached;SET cached 1;DEL cached")) {
			lines = append(lines, strings.Replace(v.Raw, ":"+id+"\r", ":ID\r", len(lines)%2))
		}
		return append(lines, target.ReadPush().Raw)
	}
	for _, hello := range []string{"HELLO 2", "HELLO 3"} {
		if got, want := redirected(nodes[0].RedisAddr, hello), redirected(theirs, hello); !slices.Equal(got, want) {
			t.Errorf("a redirection after %s:\n got %q\nwant %q", hello, got, want)
		}
	}
}
