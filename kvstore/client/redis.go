package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/rediscommand"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Command executes a Redis command and returns its reply:
//
//	reply, err := c.Command(ctx, "HSET", "user:1", "name", "Ann")
//
// The arguments may contain any bytes. A blocking command does not wait. Beside the commands on keys
// and EVAL, the node runs PING, ECHO, TIME, KEYS, PUBLISH and SPUBLISH, which count as scripts. For a
// command that only the Redis port runs, such as SUBSCRIBE, the error says what to use instead.
//
// The package comment explains the errors. A write has a request ID unless [Config.RequestIDs] is
// [OnNoWrite], so it is retried safely. A script has none, and is retried only if it was certainly not executed.
func (c *Client) Command(ctx context.Context, args ...string) (api.Reply, error) {
	if len(args) == 0 {
		return api.Reply{}, api.Errorf(api.CodeBadRequest, "the command is empty: pass its name and its arguments")
	}
	replies, err := c.sendCommands(ctx, [][]string{args})
	if err != nil {
		return api.Reply{}, fmt.Errorf("command %s: %w", quote(args[0]), err)
	}
	return replies[0], nil
}

// Commands is like [Client.Command] for several commands, which it executes atomically. If one fails,
// none takes effect, and the detail "command" of the error is its index.
func (c *Client) Commands(ctx context.Context, commands ...[]string) ([]api.Reply, error) {
	replies, err := c.sendCommands(ctx, commands)
	if err != nil {
		return nil, fmt.Errorf("commands: %w", err)
	}
	return replies, nil
}

func (c *Client) sendCommands(ctx context.Context, commands [][]string) ([]api.Reply, error) {
	if err := checkCommandSize(commands); err != nil {
		return nil, err
	}
	body, err := api.Marshal(api.Commands{Commands: commands})
	if err != nil {
		return nil, err
	}
	op, replies := wantReplies(len(commands))
	if slices.ContainsFunc(commands, mayWrite) {
		if c.ids.policy != OnNoWrite && !slices.ContainsFunc(commands, runsAsScript) {
			op.id = c.ids.next()
		}
		_, err = c.write(ctx, http.MethodPost, kvwire.PathCommands, body, op)
	} else {
		op.near = c.binary.nearAddress(firstKey(commands))
		_, err = c.do(ctx, c.reads, http.MethodPost, kvwire.PathCommands, body, op)
	}
	return *replies, err
}

// checkCommandSize refuses a request that a node might stop reading, which would leave its outcome unknown.
func checkCommandSize(commands [][]string) error {
	size, items := 0, 0
	for _, args := range commands {
		items += 1 + len(args)
		for _, arg := range args {
			size += len(arg)
		}
	}
	switch {
	case size > api.MaxLargeCommandBytes:
		return tooLarge("request", api.MaxLargeCommandBytes)
	case items > api.MaxLargeCommandItems:
		return api.Errorf(api.CodeTooLarge, "there are more than %d commands and arguments: split the request", api.MaxLargeCommandItems)
	default:
		return nil
	}
}

// wantReplies returns an operation that expects n replies, and a pointer to them.
func wantReplies(n int) (*operation, *[]api.Reply) {
	var replies []api.Reply
	decode := func(body []byte) error {
		var answer api.Replies
		if err := json.Unmarshal(body, &answer); err != nil {
			return err
		}
		if len(answer.Replies) != n {
			return fmt.Errorf("%d replies, want %d", len(answer.Replies), n)
		}
		replies = answer.Replies
		return nil
	}
	return &operation{want: wantBody, maxAnswer: api.MaxLargeReplyJSON, decode: decode}, &replies
}

func isScript(args []string) bool {
	return len(args) > 0 && strings.HasPrefix(strings.ToLower(args[0]), "eval")
}

// runsAsScript reports whether a command is a script, or the node makes one of it.
func runsAsScript(args []string) bool {
	if len(args) == 0 {
		return false
	}
	_, scripted := rediscommand.Scripted(args[0])
	return scripted || isScript(args)
}

// firstKey returns the argument that is the first key in most commands, or "".
func firstKey(commands [][]string) string {
	if len(commands) == 0 {
		return ""
	}
	args := commands[0]
	at := 1
	if isScript(args) {
		at = 3
	}
	if at >= len(args) {
		return ""
	}
	return args[at]
}

func mayWrite(args []string) bool {
	if len(args) == 0 {
		return false
	}
	if script, ok := rediscommand.Scripted(args[0]); ok {
		return script.Writes
	}
	return !slices.Contains(readCommands, strings.ToLower(args[0]))
}

// readCommands are known not to write. Any other command counts as a write, which is safe.
var readCommands = strings.Fields(`
	get mget strlen getrange substr getbit bitcount bitpos bitfield_ro memory
	exists touch type ttl pttl expiretime pexpiretime eval_ro evalsha_ro
	hexists hget hgetall hkeys hlen hmget hrandfield hscan hstrlen hvals
	lindex llen lpos lrange
	scard sdiff sinter sintercard sismember smembers smismember srandmember sscan sunion
	zcard zcount zdiff zinter zintercard zlexcount zmscore zrandmember zrange zrangebylex zrangebyscore
	zrank zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion
	xlen xrange xread xrevrange`)
