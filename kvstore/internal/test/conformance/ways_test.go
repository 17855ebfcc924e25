package conformance_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// This file sends the rounds of a program to the store, through each way in.

// way is a way into the store.
type way string

const (
	plainClient    way = "a plain Redis client"
	clusterClient  way = "a Redis Cluster client"
	httpClient     way = "HTTP"
	goClient       way = "the Go client with request IDs"
	embeddedClient way = "the Go client inside a node"
)

var ways = []weighted[way]{{5, plainClient}, {2, clusterClient}, {1, httpClient}, {1, goClient}, {1, embeddedClient}}

func (w way) speaksRedis() bool { return w == plainClient || w == clusterClient }

// visitor has the connections of one goroutine to a cluster. It opens each when it first needs it.
type visitor struct {
	t     *testing.T
	nodes []*testworld.World
	// logins is nil for a cluster without users.
	logins    map[user]identity.Login
	sessions  map[login]*session
	goClients map[login]*client.Client
	https     map[user]*http.Client
}

// login is a user at an address.
type login struct {
	user user
	addr string
}

func newVisitor(t *testing.T, nodes []*testworld.World, logins map[user]identity.Login) *visitor {
	return &visitor{t, nodes, logins, map[login]*session{}, map[login]*client.Client{}, map[user]*http.Client{}}
}

// session is a Redis connection that remembers what it has selected.
type session struct {
	*rawredis.Conn
	protocol, database string
}

// loadScripts lets the programs use EVALSHA.
var loadScripts = []rawredis.Step{{Args: []string{"SCRIPT", "LOAD", callEach}}, {Args: []string{"SCRIPT", "LOAD", callEachOrFail}}}

func newSession(w *rawredis.Conn) *session {
	w.Do(loadScripts)
	return &session{Conn: w}
}

// send sends requests as one pipeline, and returns the replies to the steps of each.
func (s *session) send(protocol string, requests ...request) (replies [][]rawredis.Value) {
	var script []rawredis.Step
	if protocol != s.protocol {
		s.protocol = protocol
		script = rawredis.Steps("HELLO " + protocol)
	}
	var starts []int
	for _, r := range requests {
		if r.database != s.database {
			s.database = r.database
			script = append(script, rawredis.Steps("SELECT "+r.database)...)
		}
		starts = append(starts, len(script))
		script = append(script, r.steps...)
	}
	// A node takes another path for a command that arrives alone.
	var all []rawredis.Value
	if last := len(script) - 1; len(starts) == 1 && starts[0] == last && last > 0 {
		all = s.Do(script[:last])
		script = script[last:]
	}
	all = append(all, s.Do(script)...)
	for i, r := range requests {
		replies = append(replies, all[starts[i]:starts[i]+len(r.steps)])
	}
	return replies
}

func (v *visitor) session(u user, addr string) *session {
	key := login{u, addr}
	if v.sessions[key] != nil {
		return v.sessions[key]
	}
	if v.logins == nil {
		v.sessions[key] = newSession(rawredis.Dial(v.t, addr))
		return v.sessions[key]
	}
	var conn net.Conn
	await.NoError(v.t, "a handshake", func() (err error) {
		conn, err = v.logins[u].DialTLSOver(v.t.Context(), v.nodes[0].Dial, addr)
		return err
	})
	v.t.Cleanup(func() { _ = conn.Close() })
	w := rawredis.NewConn(v.t, conn)
	await.True(v.t, "the user on each node", func() bool { return w.Do(rawredis.Steps("AUTH " + v.logins[u].Token))[0].Text == "OK" })
	v.sessions[key] = newSession(w)
	return v.sessions[key]
}

// owner returns a plain connection with all rights.
func (v *visitor) owner(node int) *session {
	return v.session(owner, v.nodes[node%len(v.nodes)].RedisAddr)
}

// sendRedis sends a round on the Redis ports. A cluster client sends a pipeline in pieces, each with the
// next requests for one primary.
func (v *visitor) sendRedis(p program, r round) (replies [][]rawredis.Value) {
	addrOf := func(request) string { return v.nodes[r.node].RedisAddr }
	if r.way == clusterClient {
		addrOf = func(next request) string { return v.primaryOf(p.firstKey(next)) }
	}
	for rest := r.requests; len(rest) > 0; {
		addr := addrOf(rest[0])
		n := 1
		for r.pipelined && n < len(rest) && addrOf(rest[n]) == addr {
			n++
		}
		replies = append(replies, v.session(r.user, addr).send(r.protocol, rest[:n]...)...)
		rest = rest[n:]
	}
	return replies
}

// firstKey returns the first key that a request names. Any key is right for a request without one.
func (p program) firstKey(r request) string {
	for _, s := range r.steps {
		for _, arg := range s.Args {
			if slices.Contains(p.keys[:], arg) {
				return arg
			}
		}
	}
	return p.keys[0]
}

// primaryOf returns the port for cluster clients on the primary of a key.
func (v *visitor) primaryOf(key string) (addr string) {
	ck := v.nodes[0].ClusterKit
	await.NoError(v.t, "a primary", func() error {
		partition, err := ck.GetPartition(key)
		if err != nil {
			return err
		}
		primary := ck.GetPrimary(partition)
		if primary == nil {
			return errors.New("the partition has none")
		}
		addr = primary.Services[kvstore.RedisClusterService]
		return nil
	})
	return addr
}

// sendCommands sends a request to the route for Redis commands. It returns what a Redis port would reply to
// the last step in RESP3, but with the fewer types that JSON has.
func (v *visitor) sendCommands(r round, next request) rawredis.Value {
	script := next.steps
	if next.isTransaction() {
		script = script[1 : len(script)-1]
	}
	var commands [][]string
	for _, s := range script {
		commands = append(commands, s.Args)
	}
	database, err := strconv.Atoi(next.database)
	must(v.t, err)

	var replies []api.Reply
	switch node := v.nodes[r.node]; r.way {
	case httpClient:
		replies, err = v.post(r.user, node.HTTPAddr, database, commands)
	case goClient:
		replies, err = v.goClient(r.user, node.HTTPAddr).Database(database).Commands(v.t.Context(), commands...)
	default:
		replies, err = node.Store.Client().Database(database).Commands(v.t.Context(), commands...)
	}
	switch {
	case err != nil:
		return line('-', wordingOf(err))
	case next.isTransaction():
		return valueOf(api.Reply{Kind: api.ReplyList, Items: replies})
	default:
		return valueOf(replies[0])
	}
}

func (v *visitor) goClient(u user, addr string) *client.Client {
	key := login{u, addr}
	if v.goClients[key] == nil {
		c, err := client.New(client.Config{Endpoints: []string{addr}, Token: v.logins[u].Token, RequestIDs: client.OnAllWrites})
		must(v.t, err)
		v.t.Cleanup(c.Close)
		v.goClients[key] = c
	}
	return v.goClients[key]
}

func (v *visitor) post(u user, addr string, database int, commands [][]string) ([]api.Reply, error) {
	if v.https[u] == nil {
		transport := new(http.Transport)
		_, err := v.logins[u].Prepare(transport)
		must(v.t, err)
		v.t.Cleanup(transport.CloseIdleConnections)
		v.https[u] = &http.Client{Transport: transport, Timeout: await.Timeout}
	}
	scheme := "http"
	if v.logins != nil {
		scheme = "https"
	}
	body, err := api.Marshal(api.Commands{Commands: commands})
	must(v.t, err)
	url := fmt.Sprintf("%s://%s%s?db=%d", scheme, addr, kvwire.PathCommands, database)
	req, err := http.NewRequestWithContext(v.t.Context(), http.MethodPost, url, bytes.NewReader(body))
	must(v.t, err)
	v.logins[u].Authorize(req.Header)
	resp, err := v.https[u].Do(req)
	must(v.t, err)
	defer resp.Body.Close()
	var answer struct {
		Replies []api.Reply
		Error   *api.Error
	}
	must(v.t, json.NewDecoder(resp.Body).Decode(&answer))
	if answer.Error != nil {
		return nil, answer.Error
	}
	return answer.Replies, nil
}

// wordingOf returns an error of the HTTP API in the words of a Redis port.
func wordingOf(err error) string {
	e, ok := errors.AsType[*api.Error](err)
	switch {
	case !ok, e.Code == api.CodeOutcomeUnknown:
		return "UNKNOWN " + err.Error()
	case e.Code == api.CodeUnavailable:
		return "CLUSTERDOWN " + e.Message
	case e.Code == api.CodeForbidden:
		return "NOPERM " + e.Message
	default:
		return strings.NewReplacer("\r", " ", "\n", " ").Replace(command.Wording(e))
	}
}

// line returns a reply of one line, whose type has the first byte kind.
func line(kind byte, text string) rawredis.Value {
	return rawredis.Value{Raw: string(kind) + text + "\r\n", Text: text}
}

func bulk(text string) rawredis.Value {
	return rawredis.Value{Raw: fmt.Sprintf("$%d\r\n%s\r\n", len(text), text), Text: text}
}

// aggregate returns a list, a set or a map.
func aggregate(kind byte, items []rawredis.Value) rawredis.Value {
	length := len(items)
	if kind == '%' {
		length /= 2
	}
	v := line(kind, strconv.Itoa(length))
	raw := []string{v.Raw}
	for _, item := range items {
		raw = append(raw, item.Raw)
	}
	return rawredis.Value{Raw: strings.Join(raw, ""), Text: v.Text, Items: items}
}

// valueOf returns a reply of the HTTP API in RESP3.
func valueOf(r api.Reply) rawredis.Value {
	var items []rawredis.Value
	for _, item := range r.Items {
		items = append(items, valueOf(item))
	}
	switch r.Kind {
	case api.ReplyNil:
		return line('_', "")
	case api.ReplyNumber:
		return line(':', r.Text)
	case api.ReplyError:
		return line('-', r.Text)
	case api.ReplyList:
		return aggregate('*', items)
	case api.ReplyMap:
		return aggregate('%', items)
	default:
		return bulk(r.Text)
	}
}

// withTypesOf gives a reply that has passed through JSON the finer types that the reply of Redis has in
// the same places: a word for a string, a double for a number, and a set for a list.
func withTypesOf(theirs, v rawredis.Value) rawredis.Value {
	kind := v.Raw[0]
	switch finer := theirs.Raw[0]; {
	case finer == '+' && kind == '$', finer == ',' && (kind == ':' || strings.HasSuffix(v.Text, "inf")):
		return line(finer, v.Text)
	case finer == '~' && kind == '*':
		return aggregate(finer, v.Items)
	case len(v.Items) == 0 || len(v.Items) != len(theirs.Items):
		return v
	}
	items := make([]rawredis.Value, len(v.Items))
	for i, item := range v.Items {
		items[i] = withTypesOf(theirs.Items[i], item)
	}
	return aggregate(kind, items)
}
