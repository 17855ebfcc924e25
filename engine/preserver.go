package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/internal/diskspace"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/quarantine"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// preserveEvery is how often the preserver looks for work.
	preserveEvery = time.Second
	// preserveRest is the pause after a failed attempt, as a multiple of its duration.
	preserveRest = 10
	// preservedChunkBytes is the size of the chunks in a quarantine file. A flipped bit there costs one chunk.
	preservedChunkBytes = 16 << 10
)

// QuarantineOptions adapts the quarantine to an application. All fields are required.
type QuarantineOptions struct {
	// Advice ends the warnings.
	Advice string
	// NeedsEarlierData reports whether a write is of no use without the data that it changes. The file
	// then has the whole replica, even if a loss is unlikely.
	NeedsEarlierData func(entry []byte) bool
	// Salvage returns a snapshot of what is readable in a corrupt replica, or an error while a repair may
	// succeed. That snapshot may end with ErrCorrupt.
	Salvage func(partition uint32) (Snapshot, error)
}

// preserver writes suspended replicas to the quarantine, one at a time.
type preserver struct {
	node *Node
	opts QuarantineOptions
	dir  *quarantine.Dir

	mu      sync.Mutex
	waiting []*suspension
}

func newPreserver(n *Node, opts QuarantineOptions) (*preserver, error) {
	dir, err := quarantine.Open(filepath.Join(n.dir, "quarantine"))
	if err != nil {
		return nil, err
	}
	n.AddWarnings(func() []string { return dir.Warnings(opts.Advice) })
	return &preserver{node: n, opts: opts, dir: dir}, nil
}

// Quarantine returns the replicas of this node that have writes which their partitions lack.
func (n *Node) Quarantine() *quarantine.Dir { return n.preserver.dir }

// add lists a replica in the quarantine, and queues it for its file.
func (p *preserver) add(s *suspension, replica quarantine.Replica) {
	replica.Time = time.Now().UTC()
	s.id = p.dir.Add(replica)
	level := slog.LevelWarn
	if replica.Loss == quarantine.Certain {
		level = slog.LevelError
	}
	p.node.log.Log(p.node.ctx, level, "the partition has continued without some writes of this replica, which are kept in quarantine",
		"partition", replica.Partition, "id", s.id, "loss", replica.Loss, "after_position", replica.After, "last_position", replica.Last)
	p.enqueue(s)
}

func (p *preserver) enqueue(s *suspension) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = append(p.waiting, s)
}

func (p *preserver) takeAll() []*suspension {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.waiting
	p.waiting = nil
	return all
}

// run saves the waiting replicas until the context ends. One that cannot be saved stays suspended.
func (p *preserver) run(ctx context.Context) {
	for pause := preserveEvery; sleep.For(ctx, pause) == nil; {
		pause = preserveEvery
		p.dir.ForgetDeleted()
		for _, s := range p.takeAll() {
			began := time.Now()
			if err := p.save(ctx, s); err != nil { // the quarantine reports it as a warning
				pause = min(pause+preserveRest*time.Since(began), time.Minute)
				p.enqueue(s)
				continue
			}
			s.saved.Store(true)
			signal(p.node.dropped)
		}
	}
}

func (p *preserver) save(ctx context.Context, s *suspension) error {
	replica, err := p.dir.Get(s.id)
	if errors.Is(err, quarantine.ErrNotFound) || replica.Problem == "" {
		return nil // an operator has dismissed it, or an earlier process has saved it
	}
	// A certain loss in another partition proves that the other disks cannot be trusted.
	if replica.Loss == quarantine.Unlikely && p.dir.Count(quarantine.Certain) > 0 {
		replica.Loss = quarantine.Possible
	}
	whole := func(w *quarantine.Writer) error { return p.writeReplica(ctx, w, s.replica) }
	if replica.Loss != quarantine.Unlikely {
		return p.dir.Save(replica, whole)
	}
	inFlight := s.replica.uncommitted()
	if slices.ContainsFunc(inFlight, p.needsEarlierData) {
		// An ordinary crash must not keep the replica out of sync for lack of space.
		if err := p.dir.Save(replica, whole); !errors.Is(err, ErrNoSpace) {
			return err
		}
	}
	return p.dir.Save(replica, func(w *quarantine.Writer) error { return writeEntries(w, inFlight) })
}

func (p *preserver) needsEarlierData(e partition.Entry) bool {
	return p.opts.NeedsEarlierData(e.Data)
}

// writeReplica writes a snapshot of the storage, and the log after it.
func (p *preserver) writeReplica(ctx context.Context, w *quarantine.Writer, r *Replica) error {
	if err := p.checkSpace(); err != nil { // on a full disk, the storage would never settle
		return err
	}
	if err := r.settle(ctx); err != nil {
		return err
	}
	snapshot, err := p.node.storage.Snapshot(r.id)
	salvages := errors.Is(err, ErrCorrupt)
	if salvages {
		snapshot, err = p.opts.Salvage(r.id)
	}
	if errors.Is(err, ErrNotFound) {
		return writeLog(w, r, 0)
	}
	if err != nil {
		return err
	}
	defer snapshot.Close()
	if err := writeLog(w, r, snapshot.Checkpoint().LSN); err != nil {
		return err
	}
	err = p.writeChunks(ctx, w, snapshot)
	if salvages && errors.Is(err, ErrCorrupt) {
		return w.Gap()
	}
	return err
}

func (p *preserver) writeChunks(ctx context.Context, w *quarantine.Writer, snapshot Snapshot) (err error) {
	var chunk []byte
	for {
		chunk, err = snapshot.Next(chunk[:0], preservedChunkBytes)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err := cmp.Or(err, ctx.Err(), p.checkSpace()); err != nil {
			return err
		}
		if err := w.Chunk(chunk); err != nil {
			return err
		}
	}
}

// checkSpace keeps a quarantine file from taking the disk space that the other partitions need for writes.
func (p *preserver) checkSpace() error {
	free, err := p.node.free()
	if err == nil && free < diskspace.CopyReserve {
		return fmt.Errorf("%w: free up space for a second copy of the replica", ErrNoSpace)
	}
	return err
}

// writeLog writes all entries after an LSN, whether they are committed or not.
func writeLog(w *quarantine.Writer, r *Replica, after uint64) error {
	for entries, err := range r.node.logged(r.id, after, r.Head().LSN) {
		if err != nil {
			return err
		}
		if err := writeEntries(w, entries); err != nil {
			return err
		}
	}
	return writeEntries(w, r.uncommitted())
}

func writeEntries(w *quarantine.Writer, entries []partition.Entry) error {
	for _, e := range entries {
		if err := w.Entry(e); err != nil {
			return err
		}
	}
	return nil
}
