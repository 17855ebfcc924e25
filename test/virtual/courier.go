package virtual

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// delivery is a few Redis commands, and how they are sent. The second word of each command is its key.
type delivery struct {
	commands [][]string
	database int
	through  entrance
	// protocol is the version of RESP.
	protocol int
	wrapping wrapping
}

// entrance is a way in for Redis commands.
type entrance string

const (
	plainPort   entrance = "a plain Redis client"
	clusterPort entrance = "a Redis Cluster client"
	overHTTP    entrance = "the Go client"
	insideNode  entrance = "an embedded client"
)

// wrapping is what holds the commands of a delivery together.
type wrapping string

const (
	oneByOne            wrapping = "one by one"
	inPipeline          wrapping = "in a pipeline"
	inTransaction       wrapping = "in a transaction"
	inScript            wrapping = "in a script"
	inScriptWithoutKeys wrapping = "in a script that declares no keys"
)

func drawDelivery(rng *rand.Rand, database int, commands [][]string) delivery {
	d := delivery{commands: commands, database: database, protocol: oneOf(rng, 2, 3)}
	d.through = oneOf(rng, plainPort, plainPort, plainPort, clusterPort, overHTTP, insideNode)
	d.wrapping = oneOf(rng, inTransaction, inScript, inScriptWithoutKeys)
	if d.speaksRedis() && rng.IntN(3) == 0 {
		d.wrapping = oneOf(rng, oneByOne, inPipeline, inPipeline)
	}
	return d
}

func (d delivery) speaksRedis() bool { return d.through == plainPort || d.through == clusterPort }

func (d delivery) isAtomic() bool { return d.wrapping != oneByOne && d.wrapping != inPipeline }

func (d delivery) String() string {
	var commands []string
	for _, command := range d.commands {
		commands = append(commands, fmt.Sprintf("%s %s (%d words)", command[0], command[1], len(command)))
	}
	return fmt.Sprintf("%s, %s, through %s", strings.Join(commands, ", "), d.wrapping, d.through)
}

// runEach is a script that runs the commands in its arguments. Each follows the number of its words.
const runEach = `
local replies, at = {}, 1
while at <= #ARGV do
	local last = at + ARGV[at]
	replies[#replies+1] = redis.call(unpack(ARGV, at+1, last))
	at = last + 1
end
return replies`

// script returns the EVAL that runs the commands.
func (d delivery) script() []string {
	var keys, args []string
	for _, command := range d.commands {
		if d.wrapping == inScript {
			keys = append(keys, command[1])
		}
		args = append(args, strconv.Itoa(len(command)))
		args = append(args, command...)
	}
	return slices.Concat([]string{"EVAL", runEach, strconv.Itoa(len(keys))}, keys, args)
}

// outcome is what a client knows of a command that it has sent.
type outcome string

const (
	executed    outcome = "executed"
	notExecuted outcome = "not executed"
	unknown     outcome = "unknown"
)

// result is the outcome of a command, and all strings in its reply.
type result struct {
	outcome outcome
	texts   []string
}

func (r result) String() string { return string(r.outcome) }

// courier sends the deliveries of one goroutine.
type courier struct {
	fleet *fleet
	login identity.Login
	kv    *client.Client
	redis map[redisClientKey]*redis.Client
}

type redisClientKey struct {
	addr               string
	protocol, database int
}

func newCourier(f *fleet, login identity.Login) *courier {
	kv := f.cluster.ClientWith(client.Config{Endpoints: f.endpoints(kvtest.HTTPAddr), Token: login.Token, Timeout: requestWithin, Dial: f.dial})
	return &courier{fleet: f, login: login, kv: kv, redis: map[redisClientKey]*redis.Client{}}
}

// send returns a result for each command.
func (c *courier) send(ctx context.Context, rng *rand.Rand, d delivery) []result {
	node := c.fleet.anyProcess(rng)
	if node == nil {
		return sameResults(d, notExecuted)
	}
	switch d.through {
	case overHTTP:
		return sendWithGoClient(ctx, c.kv, d)
	case insideNode:
		ctx, cancel := context.WithTimeout(ctx, requestWithin)
		defer cancel()
		return sendWithGoClient(ctx, node.store.Client(), d)
	case clusterPort:
		return sendWithRedis(ctx, c.redisClient(kvtest.RedisClusterAddr(node.primaryOf(d.commands[0][1])), d), d)
	default:
		return sendWithRedis(ctx, c.redisClient(kvtest.RedisAddr(node.store.ClusterKit().GetMyNodeID()), d), d)
	}
}

// primaryOf returns the ID of the primary of a key in the map of the process, or else its own ID.
func (p *process) primaryOf(key string) string {
	ck := p.store.ClusterKit()
	if partition, err := ck.GetPartition(key); err == nil {
		if primary := ck.GetPrimary(partition); primary != nil {
			return primary.ID
		}
	}
	return ck.GetMyNodeID()
}

func (c *courier) redisClient(addr string, d delivery) *redis.Client {
	key := redisClientKey{addr, d.protocol, d.database}
	if c.redis[key] == nil {
		o := c.fleet.redisOptions(addr)
		o.Password = c.login.Token
		o.Protocol = d.protocol
		o.DB = d.database
		c.redis[key] = c.fleet.cluster.RedisWith(o)
	}
	return c.redis[key]
}

func sameResults(d delivery, o outcome) []result {
	return slices.Repeat([]result{{outcome: o}}, len(d.commands))
}

func sendWithGoClient(ctx context.Context, kv *client.Client, d delivery) (results []result) {
	var replies []api.Reply
	var err error
	if kv = kv.Database(d.database); d.wrapping == inTransaction {
		replies, err = kv.Commands(ctx, d.commands...)
	} else {
		var list api.Reply
		list, err = kv.Command(ctx, d.script()...)
		replies = list.Items
	}
	switch {
	case client.IsCertain(err):
		return sameResults(d, notExecuted)
	case err != nil:
		return sameResults(d, unknown)
	}
	for _, reply := range replies {
		results = append(results, result{executed, textsOfReply(reply)})
	}
	return results
}

func textsOfReply(reply api.Reply) []string {
	texts := []string{reply.Text}
	for _, item := range reply.Items {
		texts = append(texts, textsOfReply(item)...)
	}
	return texts
}

func sendWithRedis(ctx context.Context, r *redis.Client, d delivery) (results []result) {
	var sent []*redis.Cmd
	switch d.wrapping {
	case oneByOne:
		for _, command := range d.commands {
			sent = append(sent, r.Do(ctx, anys(command)...))
		}
	case inPipeline, inTransaction:
		pipeline := r.Pipeline()
		if d.wrapping == inTransaction {
			pipeline = r.TxPipeline()
		}
		for _, command := range d.commands {
			sent = append(sent, pipeline.Do(ctx, anys(command)...))
		}
		// After a broken connection, go-redis may set that error only for some commands.
		if _, err := pipeline.Exec(ctx); err != nil && (d.isAtomic() || !isReply(err)) {
			return sameResults(d, outcomeOf(err))
		}
	default:
		replies, err := r.Do(ctx, anys(d.script())...).Slice()
		if err != nil {
			return sameResults(d, outcomeOf(err))
		}
		for _, reply := range replies {
			sent = append(sent, redis.NewCmdResult(reply, nil))
		}
	}
	for _, command := range sent {
		reply, err := command.Result()
		if err == nil && reply == nil { // go-redis leaves some answers empty if it gets no connection
			err = net.ErrClosed
		}
		results = append(results, result{outcomeOf(err), textsOfRedis(reply)})
	}
	return results
}

func anys(words []string) []any {
	args := make([]any, len(words))
	for i, word := range words {
		args[i] = word
	}
	return args
}

func isReply(err error) bool { return errors.As(err, new(redis.Error)) }

// outcomeOf returns what the error of a Redis command proves.
func outcomeOf(err error) outcome {
	failure, isNetwork := errors.AsType[*net.OpError](err)
	switch {
	case err == nil:
		return executed
	case isReply(err) && !strings.HasPrefix(err.Error(), "UNKNOWN"), isNetwork && failure.Op == "dial":
		return notExecuted
	default:
		return unknown
	}
}

func textsOfRedis(reply any) (texts []string) {
	items, isList := reply.([]any)
	if !isList {
		return []string{fmt.Sprint(reply)}
	}
	for _, item := range items {
		texts = append(texts, textsOfRedis(item)...)
	}
	return texts
}
