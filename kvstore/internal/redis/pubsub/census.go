package pubsub

import (
	"context"
	"errors"
	"net/http"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
)

// Query selects the channels or patterns whose subscribers [Broker.Census] counts.
type Query struct {
	Kind Kind
	// Names, if there are any, are the only names that count.
	Names [][]byte
	// Filtered restricts the count to the names that match the glob Pattern. Without Names and
	// Filtered, all names count.
	Filtered bool
	Pattern  []byte
	// Prefixes are the prefixes of the channels that the asking user may use. Other names are left
	// out, unless the list is empty. [Broker.Census] sets it.
	Prefixes []string
}

// maxCensusBytes limits the total size of the channel names in the answer to a command such as PUBSUB
// CHANNELS. Each name counts as its length plus censusOverhead bytes.
const (
	maxCensusBytes = 16 << 20
	censusOverhead = 64
)

var errCensusSize = api.Errorf(api.CodeTooLarge, "the names of the channels take more than %d MiB: ask with a narrower pattern", maxCensusBytes>>20)

// census is a count of subscribers, of one node or of all, for commands such as PUBSUB NUMSUB. It has
// the number for each channel or pattern that has any, for example {"news": 3, "chat": 1}.
type census struct {
	Subscribers map[string]int
	// Bytes is the size of the names in Subscribers. Once it is above [maxCensusBytes], nothing more
	// is added, so the count may be incomplete.
	Bytes int
}

func (c *census) add(name string, subscribers int) {
	if c.Bytes > maxCensusBytes {
		return
	}
	if c.Subscribers[name] == 0 {
		c.Bytes += censusOverhead + len(name)
	}
	c.Subscribers[name] += subscribers
}

// censusEndpoint asks a node to count its subscribers. It uses gob, because the name of a channel can
// have any bytes, which JSON strings cannot carry.
var censusEndpoint = peer.Endpoint[Query, census]{
	Method:           http.MethodPost,
	Path:             engine.Path + "pubsub/census",
	Question:         peer.Gob[Query](),
	Answer:           peer.Gob[census](),
	MaxQuestionBytes: 2 * maxCensusBytes,
	MaxAnswerBytes:   2 * maxCensusBytes,
	Timeout:          deliverTimeout,
	Lane:             peer.Bulk,
	ReadOnly:         true,
}

// Census counts the subscribers on all living nodes, for commands such as PUBSUB CHANNELS and PUBSUB
// NUMSUB. It returns the number for each channel or pattern that the query selects and that has any.
// It leaves out the names that the rights do not cover. It blocks until all these nodes have answered.
func (b *Broker) Census(ctx context.Context, rights Permissions, q Query) (map[string]int, error) {
	if err := checkRole(rights, api.RoleReadOnly); err != nil {
		return nil, err
	}
	q.Prefixes = userOf(rights).Prefixes
	total := census{Subscribers: map[string]int{}}
	results := peer.AskAll(ctx, b.core.Cluster.Map().Nodes, func(ctx context.Context, n *clusterkit.Node) (census, error) {
		switch {
		case n.ID == b.core.ID:
			return b.serveCensus(ctx, q)
		case !n.Alive:
			return census{}, nil
		default:
			return censusEndpoint.Call(ctx, b.core.Engine.Peers(), n.IP, q)
		}
	})
	for _, r := range results {
		if r.Err != nil {
			return nil, api.Errorf(api.CodeUnavailable, "node %s has not counted its subscribers: %v", r.Node.ID, r.Err)
		}
		for name, subscribers := range r.Answer.Subscribers {
			total.add(name, subscribers)
		}
	}
	if total.Bytes > maxCensusBytes {
		return nil, errCensusSize
	}
	return total.Subscribers, nil
}

// serveCensus counts the subscribers of this node.
func (b *Broker) serveCensus(_ context.Context, q Query) (census, error) {
	if q.Kind >= kindCount {
		return census{}, errors.New("unknown kind of subscription")
	}
	asker := api.User{Prefixes: q.Prefixes}
	found := census{Subscribers: map[string]int{}}
	for _, t := range b.countTopics(q) {
		if covers(asker, t.name) && (!q.Filtered || datatype.MatchGlob(q.Pattern, t.name)) && found.Subscribers[string(t.name)] == 0 {
			found.add(string(t.name), t.subscribers)
		}
	}
	return found, nil
}

type topicCount struct {
	name        []byte
	subscribers int
}

// countTopics returns the number of this node's subscribers for each name in q.Names, or for all names
// if there are none. It does not apply q.Pattern. The caller does that afterwards, because matching
// can be too slow to do with b.mu held.
func (b *Broker) countTopics(q Query) (counts []topicCount) {
	b.mu.Lock()
	defer b.mu.Unlock()
	topics := b.subscriptions.byName[q.Kind]
	for _, name := range q.Names {
		if t := topics[string(name)]; t != nil {
			counts = append(counts, topicCount{t.name, len(t.subscribers)})
		}
	}
	if len(q.Names) == 0 {
		for _, t := range topics {
			counts = append(counts, topicCount{t.name, len(t.subscribers)})
		}
	}
	return counts
}
