package bulk

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// This file writes batches of collections that have one part each, and compares collections of any
// size with the cluster. The larger ones are written in stage.go.

// applyCollections is [writer.apply] for whole collections.
func (w *writer) applyCollections(ctx context.Context, records []Record, plan []Outcome) error {
	var parts []api.LoadPart
	now := w.Now()
	for i, r := range records {
		part, writes := finalPart(r, &plan[i], now)
		if writes {
			part.Elements = r.Part.Elements
			parts = append(parts, part)
		}
	}
	if w.DryRun || len(parts) == 0 {
		return nil
	}
	return w.client.Database(records[0].Database).Load(ctx, parts...)
}

// finalPart returns the step that makes a collection visible, without elements. r is its last record.
func finalPart(r Record, outcome *Outcome, now time.Time) (_ api.LoadPart, writes bool) {
	set, writes := setFor(r, outcome, now)
	return api.LoadPart{Key: set.Key, Type: r.Part.Type.String(), State: r.Part.State, If: set.If, TTL: set.TTL}, writes
}

// compareCollections is [writer.compare] for whole collections.
func (w *writer) compareCollections(ctx context.Context, records []Record, plan []Outcome) error {
	digests := make([]collection.Digest, len(records))
	queries := make([]api.DigestQuery, len(records))
	for i, r := range records {
		digest, err := digestOf(r.Part)
		if err != nil {
			return fmt.Errorf("key %v: %w", r, err)
		}
		digests[i] = digest
		queries[i] = queryFor(r, digest.Length)
	}
	answers, err := w.client.Database(records[0].Database).Digests(ctx, queries...)
	for i := 0; i < len(answers) && err == nil; i++ {
		plan[i], err = w.decideCollection(ctx, records[i], digests[i], answers[i])
	}
	return err
}

// digestOf returns the digest of a whole collection. A field or a member counts once, even if it is repeated.
func digestOf(p *Part) (collection.Digest, error) {
	digest := collection.Digest{Type: p.Type}
	c := collection.New(p.Type)
	for _, e := range p.Elements {
		if err := c.AddElement(e); err != nil {
			return digest, err
		}
	}
	for e := range c.ElementsFrom(0) {
		if err := digest.Add(e); err != nil {
			return digest, err
		}
	}
	err := digest.End(p.State)
	return digest, err
}

func queryFor(r Record, length int) api.DigestQuery {
	return api.DigestQuery{Key: []byte(r.Key), Type: r.Part.Type.String(), Length: length}
}

// decideCollection returns what to do with a collection, given the first digest of its key. It asks
// for the other ones.
func (w *writer) decideCollection(ctx context.Context, r Record, want collection.Digest, first api.Digest) (Outcome, error) {
	database := w.client.Database(r.Database)
	now := w.Now() // the time to live counts from here
	state := first.Head
	if state.Found && state.Type == "" && r.HasKeyOfLock() {
		lock, err := database.Get(ctx, r.Key)
		if err != nil && !errors.Is(err, api.ErrNotFound) && !api.IsWrongType(err) {
			return Kept, err
		}
		state.Value = lock.Data
	}
	same := first.Fits
	sum := first.Sum
	query := queryFor(r, want.Length)
	for query.From = first.Next; same && query.From != 0; {
		answers, err := database.Digests(ctx, query)
		if err != nil {
			return Kept, err
		}
		same = answers[0].Fits && answers[0].Head.Version == state.Version
		sum += answers[0].Sum
		query.From = answers[0].Next
	}
	return decideAfterComparing(r, state, same && sum == want.Sum, now, w.Overwrite), nil
}
