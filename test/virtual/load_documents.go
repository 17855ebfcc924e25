package virtual

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	documentPrefix   = "document/"
	documentDatabase = 3
)

// documents writes each of its keys once, with a large value, in another database. Scans and counts
// must show every acknowledged one, and a deletion of the range must leave none.
type documents struct {
	story *story
	kv    *client.Client
	// sent counts the writes, and acknowledged has the keys of those that have succeeded.
	sent         int
	acknowledged []string
}

func startDocuments(c *campaign) {
	d := &documents{story: c.story, kv: c.newClient(requestWithin).Database(documentDatabase)}
	c.repeat(func(ctx context.Context, rng *rand.Rand) {
		if rng.IntN(5) > 0 {
			d.write(ctx)
		} else {
			_ = d.scan(ctx, rng.IntN(2) == 0) // it may fail during a fault
		}
	})
	c.finally(d.finish)
}

// contentOf returns the value of a document, of up to 6 kB.
func contentOf(key string) []byte { return bytes.Repeat([]byte(key), 4+50*int(key[len(key)-1]-'0')) }

func (d *documents) write(ctx context.Context) {
	key := fmt.Sprintf("%s%04d", documentPrefix, d.sent)
	d.sent++
	if _, err := d.kv.Set(ctx, key, contentOf(key)); err == nil {
		d.acknowledged = append(d.acknowledged, key)
	}
}

// scan reads all documents, and checks them if it reaches their end.
func (d *documents) scan(ctx context.Context, sorted bool) error {
	var keys []string
	for item, err := range d.kv.Scan(ctx, documentPrefix, client.ScanOptions{Sorted: sorted, Newer: !sorted, PageItems: 16}) {
		if err != nil {
			return err
		}
		if !bytes.Equal(item.Data, contentOf(item.Key)) {
			d.story.found(check.Corrupt, item.Key, "a scan shows %.40q", item.Data)
		}
		if slices.Contains(keys, item.Key) {
			d.story.found(check.Duplicated, item.Key, "a scan shows it twice")
		}
		keys = append(keys, item.Key)
	}
	if sorted && !slices.IsSorted(keys) {
		d.story.found(BrokenPromise, "a sorted scan", "its keys are %q", keys)
	}
	for _, key := range d.acknowledged {
		if !slices.Contains(keys, key) {
			d.story.found(check.Lost, key, "it was acknowledged, and a later scan lacks it")
		}
	}
	return nil
}

func (d *documents) finish(ctx context.Context) {
	if err := d.scan(ctx, true); err != nil {
		d.story.found(Unserved, "a sorted scan", "%v", err)
	}
	all := client.Range{Prefix: documentPrefix}
	deleted, err := d.kv.DeleteRange(ctx, all, client.DeleteRangeOptions{})
	if err != nil || int(deleted) < len(d.acknowledged) || int(deleted) > d.sent {
		d.story.found(BrokenPromise, "a deletion of a range", "%d of %d to %d keys: %v", deleted, len(d.acknowledged), d.sent, err)
	}
	if left, err := d.kv.Count(ctx, all); err != nil || left > 0 {
		d.story.found(BrokenPromise, "a count", "%d keys after their deletion: %v", left, err)
	}
}
