package repair

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// A comparison finds copies of a partition that differ from the primary's, by their digests.
//
// A primary compares each learner before it joins the in-sync set (compare.go). On request, it
// compares all in-sync copies (compare_verify.go). "Comparing replicas" in the engine's DESIGN.md explains
// the rules.

// ComparePath is the HTTP path where a node answers questions of other nodes
// about its copies.
const ComparePath = "/internal/copies/"

const (
	// compareTimeout limits one attempt of a comparison.
	compareTimeout = 5 * time.Second
	// compareStallTimeout is how long a storage may make no progress with entries that it should store.
	compareStallTimeout = time.Minute
	maxComparisons      = 16
)

// The calls have no timeout of their own, because a scan reads all data of a copy.
var (
	digestCall = peer.Endpoint[digestRequest, digestAnswer]{
		Method:      http.MethodPost,
		Path:        ComparePath + "digest",
		Question:    peer.JSON[digestRequest](),
		Answer:      peer.JSON[digestAnswer](),
		ContentType: "application/json",
		Lane:        peer.Long,
		ReadOnly:    true,
	}
	refuteCall = peer.Endpoint[refutation, peer.None]{
		Method:      http.MethodPost,
		Path:        ComparePath + "refute",
		Question:    peer.JSON[refutation](),
		EmptyStatus: http.StatusNoContent,
		Lane:        peer.Long,
	}
)

var (
	errNoCopy = peer.Refuse(http.StatusNotFound, "there is no such copy here")
	errSlow   = fmt.Errorf("a digest was not ready within %v", compareTimeout)
)

// digestRequest asks for the digest of a copy after the entry At.
type digestRequest struct {
	Partition uint32           `json:"partition"`
	Member    partition.Member `json:"member"`
	At        uint64           `json:"at"`
	// Scan also verifies the data on the disk against the digest.
	Scan bool `json:"scan,omitempty"`
}

// digestAnswer is the digest of a copy. Generation identifies the data that it
// belongs to.
type digestAnswer struct {
	Generation uint64 `json:"generation"`
	Epoch      uint64 `json:"epoch"`
	Count      uint64 `json:"count"`
	Digest     uint64 `json:"digest"`
	// Scanned is the number of bytes that were read. Damage describes what is
	// wrong with them, if anything.
	Scanned uint64 `json:"scanned,omitempty"`
	Damage  string `json:"damage,omitempty"`
	// LostValues is set if no reachable replica can repair the damage.
	LostValues bool `json:"lost_values,omitempty"`
}

// refutation tells a node that its copy is wrong and must be replaced.
type refutation struct {
	Partition  uint32           `json:"partition"`
	Member     partition.Member `json:"member"`
	Generation uint64           `json:"generation"`
	// InSync allows replacing an in-sync copy. It is set if the primary and
	// most in-sync copies agree with each other.
	InSync bool   `json:"in_sync,omitempty"`
	Why    string `json:"why"`
}

// Comparer compares the copies of other nodes with the copies of this node,
// which is the primary of their partitions. It also answers other primaries.
type Comparer struct {
	opts  CompareOptions
	ctx   context.Context
	slots chan struct{}
	wg    sync.WaitGroup

	mu sync.Mutex
	// refuted holds copies that were found different and have not been told so.
	refuted map[copyKey]refutation
}

type copyKey struct {
	partition uint32
	member    partition.Member
}

// NewComparer returns a comparer whose comparisons stop when the context ends.
func NewComparer(ctx context.Context, opts CompareOptions) *Comparer {
	return &Comparer{
		opts:    opts,
		ctx:     ctx,
		slots:   make(chan struct{}, maxComparisons),
		refuted: map[copyKey]refutation{},
	}
}

// Close waits for all comparisons. The context of [NewComparer] must have ended before.
func (c *Comparer) Close() { c.wg.Wait() }

// Begin compares in a new goroutine. The caller holds the replica's lock.
func (c *Comparer) Begin(r ComparedReplica, v partition.Verify) {
	c.wg.Go(func() {
		verdict, err := c.compare(r, v)
		if c.ctx.Err() != nil {
			return
		}
		if err != nil {
			c.opts.Logger.Warn("cannot compare a copy with the primary", "partition", r.ID(), "peer", v.Member.Node, "lsn", v.At, "err", err)
		}
		c.opts.Node.Judged(verdict)
		r.Do(func(sm *partition.Replica) { sm.Verified(v, verdict) })
	})
}

func (c *Comparer) compare(r ComparedReplica, v partition.Verify) (partition.Verdict, error) {
	if !c.opts.Node.Health(r.ID()).HasValidDigest() {
		// A damaged copy proves nothing against another one. The other one may
		// have to take over.
		c.opts.Logger.Warn("a copy is accepted without comparison, because the copy of the primary is damaged", "partition", r.ID(), "peer", v.Member.Node)
		return partition.Equal, nil
	}
	// A storage with a backlog reaches v.At only after several attempts. They must all ask for
	// that entry, because the storage may always be as far behind a newer one.
	var digests digestPair
	err := c.fetch(r, v, &digests)
	for errors.Is(err, errSlow) && awaitsVerdict(r, v) {
		c.opts.Logger.Info("a comparison waits for the storage of a replica", "partition", r.ID(), "peer", v.Member.Node, "lsn", v.At)
		err = c.fetch(r, v, &digests)
	}
	if err != nil {
		return partition.Undecided, err
	}
	own, other := digests.primary, digests.learner
	got := copies.Sum{Count: other.Count, Digest: other.Digest}
	if got == own.Sum {
		return partition.Equal, nil
	}
	why := fmt.Sprintf("at %d.%d the copy on %s has %d items with digest %x, the primary %d with %x",
		own.Epoch, own.LSN, v.Member.Node, got.Count, got.Digest, own.Sum.Count, own.Sum.Digest)
	c.opts.Logger.Error("a copy differs from the primary and is replaced", "partition", r.ID(), "peer", v.Member.Node, "why", why)
	c.mu.Lock()
	c.refuted[copyKey{r.ID(), v.Member}] = refutation{Partition: r.ID(), Member: v.Member, Generation: other.Generation, Why: why}
	c.mu.Unlock()
	return partition.Different, nil
}

// digestPair collects the two digests of a comparison over its attempts.
type digestPair struct {
	primary *copies.Checkpoint
	learner digestAnswer
}

// fetch makes one attempt to get the missing digests. It returns errSlow if its time runs out.
func (c *Comparer) fetch(r ComparedReplica, v partition.Verify, digests *digestPair) error {
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	case <-c.ctx.Done():
		return c.ctx.Err()
	}
	ctx, cancel := context.WithTimeoutCause(c.ctx, compareTimeout, errSlow)
	defer cancel()
	if digests.primary == nil {
		own, err := r.DigestAt(ctx, v.At)
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		digests.primary = &own
	}
	other, err := ask(ctx, c, v.Member.Node, &digestCall, digestRequest{Partition: r.ID(), Member: v.Member, At: v.At})
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	digests.learner = other
	return nil
}

// awaitsVerdict reports whether the primary is still assigned to this node, and still needs the result of v.
func awaitsVerdict(r ComparedReplica, v partition.Verify) bool {
	var self partition.Member
	awaited := false
	r.Do(func(sm *partition.Replica) {
		self = sm.Self()
		awaited = sm.AwaitsVerdict(v)
	})
	return awaited && r.Is(self)
}

// Refuse tells a member that its copy was found different, unless it has been
// told.
func (c *Comparer) Refuse(part uint32, m partition.Member) {
	c.mu.Lock()
	about, ok := c.refuted[copyKey{part, m}]
	c.mu.Unlock()
	if !ok {
		return
	}
	c.wg.Go(func() {
		ctx, cancel := context.WithTimeout(c.ctx, compareTimeout)
		defer cancel()
		if _, err := ask(ctx, c, m.Node, &refuteCall, about); err != nil {
			c.opts.Logger.Debug("cannot tell a node to replace its copy", "partition", part, "peer", m.Node, "err", err)
			return
		}
		c.mu.Lock()
		delete(c.refuted, copyKey{part, m})
		c.mu.Unlock()
	})
}

// ask sends a question about copies to another node.
func ask[Q, A any](ctx context.Context, c *Comparer, node string, call *peer.Endpoint[Q, A], question Q) (answer A, err error) {
	to := c.opts.Node.Map().Node(node)
	if to == nil {
		return answer, fmt.Errorf("node %s is not in the map", node)
	}
	answer, err = call.Call(ctx, c.opts.Client, to.IP, question)
	if refusal, ok := errors.AsType[*peer.Refusal](err); ok {
		return answer, fmt.Errorf("%s answered %s: %s", to.IP, refusal.StatusLine(), bytes.TrimSpace(refusal.Body))
	}
	return answer, err
}

// Handler answers the questions of other nodes under [ComparePath].
func (c *Comparer) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle(digestCall.Pattern(), digestCall.Serve(c.serveDigest))
	mux.Handle(refuteCall.Pattern(), refuteCall.Serve(c.serveRefutation))
	mux.HandleFunc(ComparePath, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "there is no such question", http.StatusNotFound)
	})
	return mux
}

func (c *Comparer) serveDigest(ctx context.Context, q digestRequest) (digestAnswer, error) {
	r := c.copyOf(q.Partition, q.Member)
	if r == nil {
		return digestAnswer{}, errNoCopy
	}
	c.opts.Node.Compared(q.Partition)
	a, err := c.digest(ctx, r, q)
	switch {
	case errors.Is(err, copies.ErrCorrupt):
		return a, peer.Refuse(http.StatusConflict, err.Error())
	case errors.Is(err, ErrForgotten):
		return a, peer.Refuse(http.StatusGone, err.Error())
	case err != nil:
		return a, fmt.Errorf("there is no digest behind entry %d: %w", q.At, err)
	default:
		return a, nil
	}
}

// serveRefutation marks a copy as damaged, so that it is replaced. An in-sync
// copy is only replaced if the request says that most in-sync copies agree
// against it.
func (c *Comparer) serveRefutation(_ context.Context, q refutation) (peer.None, error) {
	r := c.copyOf(q.Partition, q.Member)
	if r == nil {
		return peer.None{}, errNoCopy
	}
	inSync := false
	r.Do(func(sm *partition.Replica) { inSync = slices.Contains(sm.View().InSync, q.Member) })
	if inSync && !q.InSync {
		return peer.None{}, peer.Refuse(http.StatusConflict, "the copy is in-sync")
	}
	c.opts.Storage.MarkCorrupt(q.Partition, q.Generation, q.Why)
	return peer.None{}, nil
}

// copyOf returns the replica that is exactly this member, or nil.
func (c *Comparer) copyOf(part uint32, m partition.Member) ComparedReplica {
	r := c.opts.Node.Replica(part)
	if r == nil || !r.Is(m) {
		return nil
	}
	return r
}
