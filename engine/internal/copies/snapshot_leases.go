package copies

import (
	"crypto/rand"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/replication"
)

const (
	// snapshotIdle is how long an unused snapshot is kept. That gives a node
	// that crashed time to restart and resume its copy.
	snapshotIdle = time.Minute
	// snapshotPause is how long after the last data a snapshot counts towards the limit on
	// copies. A copy that waits, perhaps for disk space, then blocks no others.
	snapshotPause = 5 * time.Second
	// maxSnapshotLeases limits the number of leases, including those that only
	// keep the log.
	maxSnapshotLeases = 64
)

var (
	errSnapshotGone = errors.New("the source no longer holds the snapshot")
	errBusy         = errors.New("this node already sends the maximum number of snapshots")
	errOvertaken    = errors.New("a later request reads the snapshot")
)

// snapshotLeases holds the snapshots that this node serves to other nodes. Each
// lease also keeps the log above its snapshot, so that the new copy can catch
// up from it.
type snapshotLeases struct {
	manager *Manager

	mu     sync.Mutex
	held   map[string]*snapshotLease
	closed bool
	// closing counts the leases that are not closed yet.
	closing sync.WaitGroup
}

// snapshotLease is one snapshot and the log above it.
type snapshotLease struct {
	id        string
	partition uint32
	to        replication.Peer
	since     time.Time
	sent      atomic.Uint64
	// sentAt is when data were last sent, or when the lease was opened, in Unix nanoseconds.
	sentAt atomic.Int64
	// finished is set from the end marker until another request for chunks. The snapshot does not
	// count towards the limit on copies meanwhile.
	finished atomic.Bool

	// The lock of snapshotLeases guards these fields. users counts the requests
	// that use the lease. idle drops the lease when it has been unused for
	// snapshotIdle.
	users   int
	loaded  bool
	gone    bool
	idle    *time.Timer
	release func() // releases the log

	mu   sync.Mutex
	snap Snapshot // nil when only the log is still needed
	// turn counts the calls of first. Only the latest caller knows the position of snap.
	turn uint64
}

func newSnapshotLeases(m *Manager) *snapshotLeases {
	return &snapshotLeases{manager: m, held: map[string]*snapshotLease{}}
}

// open takes a snapshot for a peer. It drops earlier snapshots of the partition
// for the same peer. An urgent snapshot is not subject to the limit on copies.
func (l *snapshotLeases) open(part uint32, to replication.Peer, urgent bool) (*snapshotLease, Checkpoint, error) {
	l.mu.Lock()
	giving := 0
	for _, held := range l.held {
		switch {
		case held.partition == part && held.to == to:
			l.drop(held)
		case !held.loaded && !held.finished.Load() && time.Since(time.Unix(0, held.sentAt.Load())) < snapshotPause:
			giving++
		}
	}
	full := !urgent && giving >= l.manager.throttle.Copies() || len(l.held) >= maxSnapshotLeases || l.closed
	l.mu.Unlock()
	if full {
		return nil, Checkpoint{}, errBusy
	}
	// Pin the log first. The snapshot can then only be newer, so no entry above
	// it is missing.
	have, _ := l.manager.storage.Checkpoint(part)
	release := l.manager.node.PinLog(part, have.LSN)
	snap, err := l.manager.storage.Snapshot(part)
	if err != nil {
		release()
		return nil, Checkpoint{}, err
	}
	held := &snapshotLease{id: rand.Text(), partition: part, to: to, since: time.Now(), snap: snap, release: release}
	held.sentAt.Store(held.since.UnixNano())
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		release()
		snap.Close()
		return nil, Checkpoint{}, errBusy
	}
	l.closing.Add(1)
	held.idle = time.AfterFunc(snapshotIdle, func() { l.expire(held) })
	l.held[held.id] = held
	return held, snap.Checkpoint(), nil
}

// use returns a lease. The caller calls done when it no longer uses it.
func (l *snapshotLeases) use(id string) (held *snapshotLease, done func(), err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	held = l.held[id]
	if held == nil {
		return nil, nil, errSnapshotGone
	}
	held.users++
	held.idle.Stop()
	return held, func() { l.done(held) }, nil
}

func (l *snapshotLeases) done(held *snapshotLease) {
	l.mu.Lock()
	defer l.mu.Unlock()
	held.users--
	switch {
	case held.users > 0:
	case held.gone:
		l.close(held)
	default:
		held.idle.Reset(snapshotIdle)
	}
}

func (l *snapshotLeases) expire(held *snapshotLease) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if held.users == 0 && !held.gone {
		l.manager.log.Info("released a snapshot that was not used in time", "partition", held.partition, "for", held.to.Node)
		l.drop(held)
	}
}

// release drops a snapshot that the other node no longer needs.
func (l *snapshotLeases) release(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if held := l.held[id]; held != nil {
		l.drop(held)
	}
}

// drop removes a lease, and closes it if no request uses it. The caller holds
// the lock.
func (l *snapshotLeases) drop(held *snapshotLease) {
	delete(l.held, held.id)
	held.gone = true
	held.idle.Stop()
	if held.users == 0 {
		l.close(held)
	}
}

// close is called once, when no request uses the lease any more. The caller
// holds the lock.
func (l *snapshotLeases) close(held *snapshotLease) {
	held.release()
	go func() { // the storage may take long to close the snapshot
		defer l.closing.Done()
		held.endSnapshot()
	}()
}

// endSnapshot closes the snapshot but keeps the log above it.
func (h *snapshotLease) endSnapshot() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.snap != nil {
		h.snap.Close()
		h.snap = nil
	}
}

// taken records that the peer has the whole snapshot and needs only the log.
func (l *snapshotLeases) taken(held *snapshotLease) {
	l.mu.Lock()
	held.loaded = true
	l.mu.Unlock()
	held.endSnapshot()
}

// count records that n bytes were sent.
func (h *snapshotLease) count(n int) {
	h.sent.Add(uint64(n))
	h.sentAt.Store(time.Now().UnixNano())
}

// first appends the chunk after a key to buf. At the end it returns io.EOF. It begins a turn, in
// which the caller can read on with next.
func (h *snapshotLease) first(buf, after []byte, size int) (chunk []byte, turn uint64, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.turn++
	h.finished.Store(false)
	if h.snap != nil {
		h.snap.After(after)
	}
	chunk, err = h.read(buf, size)
	return chunk, h.turn, err
}

// next is like first, for the chunk that follows the last one of a turn. It returns errOvertaken
// if another turn has begun, because the request of a broken connection may still be running.
func (h *snapshotLease) next(buf []byte, turn uint64, size int) ([]byte, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if turn != h.turn {
		return buf, errOvertaken
	}
	return h.read(buf, size)
}

// read appends the chunk at the position of the snapshot to buf. The caller holds the lock.
func (h *snapshotLease) read(buf []byte, size int) ([]byte, error) {
	if h.snap == nil {
		return buf, errSnapshotGone
	}
	buf, err := h.snap.Next(buf, size)
	if err != nil && !errors.Is(err, io.EOF) {
		err = errors.Join(errDamagedSource, err)
	}
	return buf, err
}

// giving returns the status of all leases for operators.
func (l *snapshotLeases) giving() []Giving {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := []Giving{}
	for _, held := range l.held {
		all = append(all, Giving{
			Partition: held.partition, To: held.to.Node,
			Bytes: held.sent.Load(), Age: time.Since(held.since),
		})
	}
	return all
}

// count returns how many snapshots are being sent.
func (l *snapshotLeases) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := 0
	for _, held := range l.held {
		if !held.loaded && !held.finished.Load() {
			n++
		}
	}
	return n
}

// shut drops all leases and waits until they are closed. Later calls of open
// fail.
func (l *snapshotLeases) shut() {
	l.mu.Lock()
	l.closed = true
	for _, held := range l.held {
		l.drop(held)
	}
	l.mu.Unlock()
	l.closing.Wait()
}
