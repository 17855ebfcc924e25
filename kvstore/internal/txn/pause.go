package txn

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Between calls f at a time when every transaction has either finished in all partitions, or has
// written nothing. name must be unique. Two calls return the same mark only if no transaction has
// committed between them. After an error, what f has read may contain parts of transactions.
func Between(cluster Cluster, partitions int, name string, f func() error) (mark string, err error) {
	all := func(kind Kind) (steps []*Step, err error) {
		for p := range partitions {
			s := newStep(kind, uint32(p), ID{}, nil, 0, nil)
			s.owner, steps = name, append(steps, s)
		}
		cluster.Do(steps...)
		for _, s := range steps {
			err = cmp.Or(err, s.Err)
		}
		return steps, err
	}
	if _, err = all(Pause); err == nil {
		if _, err = all(Drain); err == nil {
			err = f()
		}
	}
	resumed, failure := all(Resume)
	if err = cmp.Or(err, failure); err != nil {
		return "", err
	}
	var decided []byte
	for _, s := range resumed {
		if !s.yes {
			return "", api.Errorf(api.CodeUnavailable, "partition-%d: its transactions did not stay paused: retry", s.Partition)
		}
		decided = appendNumbers(decided, s.at.Epoch, s.at.LSN)
	}
	sum := sha256.Sum256(decided)
	return hex.EncodeToString(sum[:16]), nil
}

// pause is a time in which a home begins no transaction.
type pause struct {
	until uint64
	// drained is set when all earlier transactions have finished.
	drained bool
}

// pause begins a pause, unless a repeated step has done so.
func (t *Table) pause(name string) {
	if t.pauses[name] == nil {
		t.pauses[name] = &pause{until: t.ticks + pauseTicks}
	}
}

// drain reports whether a [Drain] may end: because the home is quiet, or because the pause is over.
func (t *Table) drain(name string) bool {
	p := t.pauses[name]
	if p != nil {
		p.drained = len(t.running) == 0 && !slices.ContainsFunc(t.decisions, func(d *decision) bool { return d != nil && !d.spent() })
	}
	return p == nil || p.drained
}

// resume ends a pause, and reports whether it has lasted since it was drained.
func (t *Table) resume(name string) (lasted bool) {
	p := t.pauses[name]
	delete(t.pauses, name)
	t.changed()
	return p != nil && p.drained
}
