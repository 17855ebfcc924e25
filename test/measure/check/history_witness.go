package check

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

const (
	// WitnessTimeout is the timeout for [LoadConfig.Witnesses].
	WitnessTimeout = 300 * time.Millisecond
	// witnessesPerWrite limits the reads that one write causes in a large cluster.
	witnessesPerWrite = 3
)

// witness reads through one node what clients have just written through any. A usual client avoids a node
// that is cut off or paused, and so would never see its old values.
type witness struct {
	node target.Target
	// next has the read that the witness makes next. While it is full, the witness misses further writes.
	next chan target.Op
}

func newWitnesses(nodes []target.Target) []witness {
	witnesses := make([]witness, len(nodes))
	for i, node := range nodes {
		witnesses[i] = witness{node: node, next: make(chan target.Op, 1)}
	}
	return witnesses
}

// run records the reads that get an answer, until ctx ends.
func (w witness) run(ctx context.Context, record *Recorder) {
	id := record.NewClient()
	for {
		select {
		case <-ctx.Done():
			return
		case read := <-w.next:
			o := Operation{Client: id, Op: read}
			if do(context.WithoutCancel(ctx), w.node, record, &o); o.Outcome == target.OK {
				record.Add(&o)
			}
		}
	}
}

// callWitnesses asks some witnesses for a read, and does not wait for them.
func (l *Load) callWitnesses(read target.Op, rng *rand.Rand) {
	if len(l.witnesses) == 0 {
		return
	}
	first := rng.IntN(len(l.witnesses))
	for i := range min(witnessesPerWrite, len(l.witnesses)) {
		select {
		case l.witnesses[(first+i)%len(l.witnesses)].next <- read:
		default:
		}
	}
}
