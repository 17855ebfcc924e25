package ledger

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Witnesses cannot show the age of a storage whose newer items were all deleted again, as in a queue. A
// seal can: it is a value that the node puts on the storage at each start, and renews after deletions.
// A storage with an earlier seal than the ledger's is a copy from before that moment.

const (
	// minSealRest is the shortest pause between two renewals of the seal.
	minSealRest = 100 * time.Millisecond
	// sealRest is how many times longer that pause is than a renewal has taken, up to [syncInterval].
	sealRest = 32
)

var errOlder = fmt.Errorf("%w: it has an older seal than this node has put on it, or that of another node", ErrLost)

// seal orders the seals of one node. Its text is short, because applications store it.
type seal struct {
	// start is [Process.Start], and renewals counts the earlier seals of that process.
	start, renewals uint64
	// store and process are the beginnings of these IDs.
	store, process string
}

// FirstSeal returns the seal that a process puts on the storage when it starts.
func FirstSeal(store string, start uint64, process string) string {
	return seal{start: start, store: fmt.Sprintf("%.8s", store), process: fmt.Sprintf("%.12s", process)}.String()
}

func (s seal) String() string {
	return fmt.Sprintf("%d-%d-%s-%s", s.start, s.renewals, s.store, s.process)
}

// parseSeal returns false for a seal of release 0.6.0, which is the ID of a process.
func parseSeal(text string) (s seal, ok bool) {
	_, err := fmt.Sscanf(text, "%d-%d-%8s-%s", &s.start, &s.renewals, &s.store, &s.process)
	return s, err == nil
}

// sealState is what a seal says about a storage.
type sealState int

const (
	// sealUnknown proves nothing: there was no seal, or the storage is ahead of the ledger.
	sealUnknown sealState = iota
	sealIntact
	// sealBroken means that something else has written to the storage, or has replaced it.
	sealBroken
	sealOlder
)

// judgeSeal compares the seal on a storage with the last one that the ledger has recorded.
func judgeSeal(found, recorded string) sealState {
	have, isNumbered := parseSeal(found)
	want, wantsNumbered := parseSeal(recorded)
	switch {
	case recorded == "":
		return sealUnknown
	case found == recorded:
		return sealIntact
	case !wantsNumbered && (found == "" || isNumbered):
		return sealUnknown // release 0.6.0 has recorded a seal also for a storage without one
	case found == "":
		return sealBroken
	case !wantsNumbered, !isNumbered, have.store != want.store, have.start < want.start:
		return sealOlder
	case have.process != want.process:
		return sealUnknown
	case have.renewals < want.renewals:
		return sealOlder
	default:
		return sealIntact
	}
}

// seals is what the journal has about seals.
type seals struct {
	// Placed is the last seal that is known to be on the storage, or "".
	Placed string
	// Awaited has an entry for each partition whose storage had the wrong seal at this or an earlier start.
	Awaited []awaitedSeal
}

// awaitedSeal is the seal of the storage that has the writes of a partition.
type awaitedSeal struct{ Partition, Seal string }

// applySeal sets the flags of the partitions according to the seal that the process has found. The
// process has already replaced that seal, so the flags must outlast it. They end when a replica is
// rebuilt, or when the storage with the awaited seal is back. l.mu is held.
func (l *Ledger) applySeal(self Process, last seals) {
	state := sealUnknown
	if self.IsSealed {
		state = judgeSeal(self.FoundSeal, last.Placed)
		l.seals.Placed = self.Seal
	}
	if state == sealBroken {
		l.log.Error("the seal of the storage is broken, so something else has changed or replaced it: intact replicas on other nodes take precedence")
	}
	l.hasIntactSeal = state == sealIntact
	awaited := map[string]string{}
	for _, a := range last.Awaited {
		awaited[a.Partition] = a.Seal
	}
	for _, p := range l.partitions {
		p.Unsealed = p.Unsealed || state != sealIntact
		p.Checked = p.Checked && state == sealIntact
		want, wasWrong := awaited[p.id]
		if wasWrong && (p.Older || p.Unproven) {
			if judgeSeal(self.FoundSeal, want) == sealIntact {
				p.Older, p.Unproven = false, false
				continue
			}
		} else {
			want = last.Placed
			wasUsed := p.Reached.IsAssigned() || len(p.witnesses()) > 0
			if !wasUsed || state != sealOlder && state != sealBroken {
				continue
			}
		}
		p.Older = p.Older || state == sealOlder
		p.Unproven = p.Unproven || state == sealBroken
		l.seals.Awaited = append(l.seals.Awaited, awaitedSeal{Partition: p.id, Seal: want})
	}
}

// SwapFunc puts a seal on the storage, and returns the previous one.
type SwapFunc = func(next string) (previous string, err error)

// KeepSealed renews the seal after deletions, until the context ends. It then renews it once more if
// that is due, so no copy of the storage from before a clean stop passes for the current one.
func (l *Ledger) KeepSealed(ctx context.Context, first string, swap SwapFunc) {
	next, _ := parseSeal(first)
	renew := func() {
		next.renewals++
		l.renewSeal(next.String(), swap)
	}
	for ctx.Err() == nil {
		select {
		case <-l.sealDue:
			began := time.Now()
			renew()
			_ = sleep.For(ctx, min(max(minSealRest, sealRest*time.Since(began)), syncInterval))
		case <-ctx.Done():
		}
	}
	if len(l.sealDue) > 0 {
		renew()
	}
}

// renewSeal records a seal only once the storage has it, so a crash in between is no loss.
func (l *Ledger) renewSeal(next string, swap SwapFunc) {
	previous, err := swap(next)
	if err != nil { // the writes of such a storage fail too, and report it
		l.wakeSeal()
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if state := judgeSeal(previous, l.seals.Placed); state == sealOlder || state == sealBroken {
		l.log.Error("the storage was changed or replaced while this node was running: run kvctl partition verify --all")
		for _, p := range l.partitions {
			c := p.unchanged()
			c.Unsealed = true
			_ = l.commit(p, c) // the next write reports a journal that fails
		}
	}
	l.seals.Placed = next
	if l.journal != nil && !l.journal.IsBroken() { // otherwise the next change writes the whole journal
		_ = l.journal.Append(&entry{Seals: &l.seals})
	}
}

func (l *Ledger) wakeSeal() {
	select {
	case l.sealDue <- struct{}{}:
	default:
	}
}
