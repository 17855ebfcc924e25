package replicated

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/peer"
)

// A copy adopts the state of another copy in two cases:
//
//   - It has stopped. It keeps its log and its place in the in-sync set, so writes continue, and
//     nothing is deleted before a good snapshot is here.
//   - It has repeated commands that another process decided, perhaps by other rules, and no answer
//     shows that. As a precaution, it adopts a small state once in each epoch, and a large one
//     once after it has caught up.
//
// A follower asks the primary. A new primary asks the other copies before it serves, and the last
// primary answers. offer.go has the other side.

const (
	// precautionTimeout limits how long a new primary waits for a state that it does not need.
	precautionTimeout = time.Second
	// The delay between two attempts in one epoch doubles. It is shorter after a failure.
	minAdoptDelay  = 50 * time.Millisecond
	maxRepairDelay = 30 * time.Second
	maxRetryDelay  = time.Second
	// quietDelay is a pause of the commands after which a repair may last.
	quietDelay = 250 * time.Millisecond
	// retriesOfUnreadable is after how many attempts a copy tries a snapshot again that it could not take.
	retriesOfUnreadable = 16
)

// doubt is a reason why a state that runs may differ from the primary's.
type doubt uint8

const (
	// none: this process has decided the last command, or has the state from a copy that did.
	none doubt = iota
	// fromDisk: an earlier process has saved the state.
	fromDisk
	// inferred: this process has repeated commands.
	inferred
)

// adopting is what a machine needs to get the state of another copy.
type adopting struct {
	doubt doubt
	// lastPrimary is the last other node that has led the partition. It may no longer have a copy.
	lastPrimary string
	// epoch is the epoch of the last attempt, and cancel ends that attempt while it runs.
	epoch  uint64
	cancel context.CancelFunc
	// repairs and failures count the attempts in that epoch. The next one waits until notBefore.
	repairs, failures     int
	notBefore, repairedAt time.Time
	timer                 *time.Timer
	// unreadable is set if this program could not take the last snapshot of that epoch.
	unreadable bool
	// reported is set when the present stop was reported. differedIn is the last epoch in which
	// Apply answered differently.
	reported   bool
	differedIn uint64
}

// review reports a stop, and starts to adopt a state if the copy should. The caller holds the lock.
func (m *machine[S]) review() {
	if m.state == nil || m.all.ctx.Err() != nil {
		return
	}
	m.reportStop()
	stopped, epoch := m.state.stopped != nil, m.done.Epoch
	if !stopped && m.settled == epoch {
		return
	}
	p, self, ok := m.place()
	if !ok {
		return
	}
	if m.epoch != p.Epoch {
		if m.cancel != nil {
			m.cancel()
			return
		}
		if m.differedIn > 0 && m.differedIn >= m.epoch {
			m.carryState() // if this copy leads now, the others may differ from it too
		}
		m.epoch, m.repairs, m.failures, m.notBefore, m.unreadable = p.Epoch, 0, 0, time.Time{}, false
	}
	leads := p.Primary == self.Node
	if !leads && p.Primary != "" {
		m.lastPrimary = p.Primary
	}
	switch {
	case m.cancel != nil, m.pending.foreign():
	case !stopped && (epoch != p.Epoch || m.doubt != inferred && !p.IsInSync(self)): // it is still catching up
	case !stopped && !m.wantsPrecaution(leads):
		m.settled = epoch
	case !time.Now().Before(m.notBefore):
		m.adopt(p, leads)
	}
}

// place returns the partition and this copy as the map has them, if the map is current.
func (m *machine[S]) place() (p *clusterkit.Partition, self clusterkit.Member, ok bool) {
	ck := m.all.ck
	cluster := ck.Map()
	if cluster == nil || !ck.HoldsLease() && m.replica.Serving() == 0 || !m.all.isActive(m) {
		return nil, self, false
	}
	p = &cluster.Partitions[m.replica.ID()]
	self, ok = cluster.CurrentMember(p, ck.GetMyNodeID())
	return p, self, ok
}

func (m *machine[S]) wantsPrecaution(leads bool) bool {
	small := m.size() <= smallBytes
	return m.doubt == inferred && (small || m.settled == 0) || m.doubt == fromDisk && small && !leads && m.state.sum.Count > 0
}

// reportStop keeps the warnings about a stop and about different answers up to date.
func (m *machine[S]) reportStop() {
	stop := m.state.stopped
	if stop != nil && m.pending.foreign() && !m.reported {
		return // a snapshot is about to replace the commands
	}
	m.differedIn = max(m.differedIn, m.state.differed.Epoch)
	if m.reported = stop != nil; m.reported {
		m.report(stopProblem, stoppedText+stop.cause.Error())
	} else {
		m.report(stopProblem, "")
	}
	if stop == nil && m.differedIn > 0 && m.differedIn == m.done.Epoch {
		m.report(differenceProblem, repairedText)
	} else {
		m.report(differenceProblem, "")
	}
}

const (
	stoppedText  = "the copy has stopped, and keeps its data until another copy can repair it: "
	repairedText = "the copy answered a command differently than the primary, and continues with the primary's state. " + fixDifference
)

// adopt starts an attempt in a new goroutine.
func (m *machine[S]) adopt(p *clusterkit.Partition, leads bool) {
	ctx, cancel := context.WithCancel(m.all.ctx)
	q := stateRequest{Partition: m.replica.ID(), Node: m.all.ck.GetMyNodeID(), Epoch: p.Epoch, Leads: leads, After: m.state.lastCommand, Exact: true, Unreadable: m.unreadable}
	q.Differs = m.warned[determinismProblem] != ""
	var covers uint64
	if stop := m.state.stopped; stop != nil {
		q.Stopped, q.After, q.Unknown, covers = true, stop.lsn, stop.unknown.Data, stop.unknown.LSN
	}
	m.cancel = cancel
	sources := m.sources(p, leads)
	m.all.adoptions.Go(func() {
		got, err := m.fetch(ctx, p, sources, q)
		got.covers = covers
		m.queue.add(func() {
			cancel()
			m.change(func() { m.adopted(q, got, err) })
		})
	})
}

// adopted ends an attempt. The caller holds the lock.
func (m *machine[S]) adopted(q stateRequest, p pending, err error) {
	m.cancel = nil
	name := m.fetchedFile()
	if err == nil && m.all.isActive(m) {
		if err = rename(name, m.pendingFile()); err == nil {
			m.pending = p
		}
	}
	_ = remove(name) // the next attempt truncates it
	if err == nil || !q.Stopped && (q.Leads || !errors.Is(err, errNotYet)) {
		m.resolvePending()
		m.settled = max(m.settled, q.Epoch)
	}
	if err == nil && !m.unreadable {
		m.repairedAt, m.failures = time.Now(), 0
		m.reviewAfter(min(minAdoptDelay<<min(m.repairs, 10), maxRepairDelay))
		if q.Stopped {
			m.repairs++
		}
		return
	}
	m.all.log.Debug("cannot get the state of another copy", "partition", q.Partition, "err", err)
	m.reviewAfter(min(minAdoptDelay<<min(m.failures, 10), maxRetryDelay))
	if m.failures++; m.failures%retriesOfUnreadable == 0 {
		m.unreadable = false
	}
}

// reviewAfter delays the next attempt.
func (m *machine[S]) reviewAfter(delay time.Duration) {
	if m.notBefore = time.Now().Add(delay); m.timer == nil {
		m.timer = time.AfterFunc(delay, func() { m.queue.add(func() { m.change(func() {}) }) })
	}
	m.timer.Reset(delay)
}

// postponeRepair lets a copy that has stopped again wait for a pause of the commands, if they
// cannot carry the state. It would only stop once more.
func (m *machine[S]) postponeRepair() {
	if m.state.stopped != nil && m.repairs > 0 && m.state.appBytes > maxCarriedBytes && time.Since(m.repairedAt) < maxRepairDelay {
		m.reviewAfter(max(quietDelay, time.Until(m.notBefore)))
	}
}

// mayAdopt returns an error if this program would lose parts of a state that was restored from
// the snapshot of another copy.
func (m *machine[S]) mayAdopt(restored *state[S]) error {
	if m.state.stopped == nil {
		if err := m.all.try(m.state.app, new(bytes.Buffer)); err != nil {
			return err
		}
	} else if loss := m.warned[snapshotProblem]; loss != "" {
		return &lossError{reason: loss}
	}
	return m.all.understands(restored.app, restored.appBytes, m.pending.shape)
}

func (m *machine[S]) fetchedFile() string { return m.all.file(m.replica.ID()) + fetchedSuffix }

// sources returns the nodes to ask for their state, in order.
func (m *machine[S]) sources(p *clusterkit.Partition, leads bool) []string {
	if !leads {
		return []string{p.Primary}
	}
	nodes := []string{m.lastPrimary}
	for _, c := range p.Members {
		if c.Node != p.Primary && c.Node != m.lastPrimary {
			nodes = append(nodes, c.Node)
		}
	}
	return nodes
}

// fetch gets a snapshot from the first source that gives one. A stopped primary then also takes
// one that is not exact. If it gets none, it hands over to a copy that runs. fetch runs outside of
// the queue.
func (m *machine[S]) fetch(ctx context.Context, p *clusterkit.Partition, sources []string, q stateRequest) (got pending, err error) {
	rounds := []bool{true}
	if q.Leads && q.Stopped {
		rounds = append(rounds, false)
	} else if q.Leads {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, precautionTimeout)
		defer cancel()
	}
	var running []string
	for _, q.Exact = range rounds {
		for _, node := range sources {
			if got, err = m.fetchFrom(ctx, node, q); err == nil {
				return got, nil
			} else if errors.Is(err, errWithheld) {
				running = append(running, node)
			}
		}
	}
	to := slices.IndexFunc(p.InSync, func(c clusterkit.Member) bool { return slices.Contains(running, c.Node) })
	if q.Leads && q.Stopped && to >= 0 {
		m.all.node.HandOverTo(q.Partition, p.InSync[to])
	}
	return got, err
}

// silenceTimeout ends a transfer whose source sends nothing.
const silenceTimeout = 15 * time.Second

// fetchFrom writes the snapshot of a node to the file for fetched snapshots.
func (m *machine[S]) fetchFrom(ctx context.Context, node string, q stateRequest) (got pending, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silent := time.AfterFunc(silenceTimeout, cancel)
	defer silent.Stop()
	resp, err := m.all.ask(ctx, node, stateCall, q)
	if err != nil {
		return got, err
	}
	defer resp.Close()
	got.fetched = true
	got.shape, _ = strconv.ParseUint(resp.Header.Get(shapeHeader), 16, 64) // 0 is another shape
	f, err := os.OpenFile(m.fetchedFile(), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return got, err
	}
	for err == nil {
		silent.Reset(silenceTimeout)
		_, err = io.CopyN(f, resp, partBytes)
	}
	if errors.Is(err, io.EOF) {
		got.header, err = verifySnapshot(f)
	}
	return got, errors.Join(err, f.Sync(), f.Close())
}

// ask sends a request to another node, and returns its answer if that is a success.
func (a *machines[S]) ask(ctx context.Context, node string, call *peer.Endpoint[stateRequest, peer.None], q stateRequest) (*peer.Response, error) {
	cluster := a.ck.Map()
	to := cluster.Node(node)
	if to == nil || !to.Alive {
		return nil, fmt.Errorf("%w: %q is down", errNotYet, node)
	}
	q.cluster = cluster.ClusterUUID
	resp, err := call.Open(ctx, a.node.Peers(), to.IP, q)
	if err == nil {
		return resp, nil
	}
	refusal, refused := errors.AsType[*peer.Refusal](err)
	switch {
	case !refused:
		return nil, errors.Join(errNotYet, err)
	case refusal.Status == http.StatusConflict:
		return nil, fmt.Errorf("%s: %w", node, errWithheld)
	case refusal.Status == http.StatusServiceUnavailable:
		return nil, fmt.Errorf("%s: %w", node, errNotYet)
	default:
		return nil, fmt.Errorf("%s: %s", node, refusal.StatusLine()) // a release without this request
	}
}
