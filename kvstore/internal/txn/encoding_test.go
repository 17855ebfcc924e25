package txn

import (
	"errors"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

var (
	anyName     = rapid.SliceOfN(rapid.Byte(), 1, 8)
	anyKey      = rapid.Map(anyName, command.UserKey)
	anyID       = rapid.Make[ID]()
	anyPosition = rapid.Make[partition.Position]()
	anyEffects  = rapid.SliceOfN(rapid.Custom(func(t *rapid.T) effect.Effect {
		o := effect.Effect{Kind: effect.Delete, Key: anyKey.Draw(t, "key"), Version: anyPosition.Draw(t, "version")}
		if rapid.Bool().Draw(t, "set") {
			o.Kind, o.Value, o.Expires = effect.Set, anyName.Draw(t, "value"), rapid.Uint64().Draw(t, "expires")
		}
		return o
	}), 0, 3)
)

// same compares values by their text, in which empty and nil slices are equal.
func same(a, b any) bool { return fmt.Sprint(a) == fmt.Sprint(b) }

// sent returns the fields of a step that its receiver needs.
func sent(s *Step) []any {
	r := s.Plan
	return []any{s.Kind, s.Partition, s.id, s.owner, s.fetch.States, s.fetch.Budget, s.spareVersions, s.position, s.effects, r.Keys, r.Writes, r.Adds, r.Rewrites}
}

func TestStepArrivesWholeOrIsRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var states []command.State
		for _, key := range rapid.SliceOfN(anyKey, 0, 3).Draw(t, "keys") {
			states = append(states, command.State{Key: key, Depth: command.Depth(rapid.IntRange(0, int(command.Whole)).Draw(t, "depth"))})
		}
		kind, budget := Kind(rapid.IntRange(int(Read), int(Forget)).Draw(t, "kind")), rapid.IntRange(0, limits.Small.Answer).Draw(t, "budget")
		if kind.FetchesPages() {
			return // it has a form of its own
		}
		needs := &command.Needs{Adds: rapid.Bool().Draw(t, "adds"), Rewrites: rapid.Bool().Draw(t, "rewrites")}
		s := newStep(kind, rapid.Uint32().Draw(t, "partition"), anyID.Draw(t, "id"), states, budget, needs)
		s.position, s.owner, s.effects = anyPosition.Draw(t, "at"), rapid.String().Draw(t, "owner"), anyEffects.Draw(t, "effects")

		m := s.Message()
		switch got, err := ParseStep(m); {
		case !IsStep(m):
			t.Fatalf("%q is not a step", m.Commands)
		case kind.Local() != (err != nil):
			t.Fatalf("a step of kind %d is parsed with the error %v", kind, err)
		case err == nil && !same(sent(got), sent(s)):
			t.Fatalf("%v arrives as %v", sent(s), sent(got))
		}
		if kind == Lock || kind == TryLock {
			s.spareVersions = rapid.IntRange(1, limits.Small.Keys).Draw(t, "spare")
			if got, err := ParseStep(s.Message()); err != nil || !same(sent(got), sent(s)) {
				t.Fatalf("%v does not arrive: %v", sent(s), err)
			}
		}
		b := m.Commands[0][1]
		if _, err := ParseStep(stepRequest(b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")])); !errors.Is(err, api.ErrBadRequest) {
			t.Fatalf("a part of a step gets %v", err)
		}
	})
}

func TestAQuestionForPagesArrivesWholeOrIsRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := pagesStep(rapid.Uint32().Draw(t, "partition"), &command.PageFetch{
			Head:    anyKey.Draw(t, "head"),
			Version: anyPosition.Draw(t, "version"),
			ID:      rapid.Make[collection.PageID]().Draw(t, "id"),
			Hint:    anyName.Draw(t, "hint"),
		})
		got, err := ParseStep(s.Message())
		if err != nil || got.Partition != s.Partition || !same(got.pages, s.pages) {
			t.Fatalf("%v does not arrive: %v", s.pages, err)
		}
		b := s.Message().Commands[0][1]
		if _, err := ParseStep(stepRequest(b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")])); !errors.Is(err, api.ErrBadRequest) {
			t.Fatalf("a part of a step gets %v", err)
		}
	})
}

func TestStepReachesOnlyTheKeysOfClients(t *testing.T) {
	for _, key := range [][]byte{recordKey(IntentSpace, 0), recordKey(DecisionSpace, 1), command.IdempotencyKey(api.RequestID{Client: "c"})} {
		read := newStep(Read, 0, ID{}, []command.State{{Key: key, Depth: command.Whole}}, 1, nil)
		write := writeSet{effects: []effect.Effect{{Kind: effect.Delete, Key: key}}}.finish(ID{})
		prefetch := prefetchStep(0, &command.PageBatch{Fetches: []command.PageFetch{{Head: key}}}, false)
		for _, s := range []*Step{read, write, prefetch, pagesStep(0, &command.PageFetch{Head: key})} {
			if _, err := ParseStep(s.Message()); !errors.Is(err, api.ErrBadRequest) {
				t.Errorf("a step of kind %d for the key %x gets %v", s.Kind, key, err)
			}
		}
	}
}

func TestPrefetchArrivesWholeOrIsRejected(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		batch := &command.PageBatch{Budget: rapid.IntRange(0, limits.Large.Loaded).Draw(t, "budget")}
		for _, head := range rapid.SliceOfN(anyKey, 0, 3).Draw(t, "heads") {
			batch.Fetches = append(batch.Fetches, command.PageFetch{Head: head, Version: anyPosition.Draw(t, "version"), Hint: anyName.Draw(t, "hint")})
		}
		s := prefetchStep(rapid.Uint32().Draw(t, "partition"), batch, rapid.Bool().Draw(t, "large"))
		got, err := ParseStep(s.Message())
		if err != nil || got.Partition != s.Partition || got.Large != s.Large || !same(got.batch, batch) {
			t.Fatalf("%v does not arrive: %v", batch, err)
		}
		b := s.Message().Commands[0][1]
		if _, err := ParseStep(stepRequest(b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")])); !errors.Is(err, api.ErrBadRequest) {
			t.Fatalf("a part of a step gets %v", err)
		}
	})
}

func TestRecordIsLoadedWholeOrRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		id, at := anyID.Draw(t, "id"), anyPosition.Draw(t, "at")
		locked := Intent{id, rapid.SliceOfN(anyName, 1, 3).Draw(t, "keys"), false}
		writeSets := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) writeSet {
			return writeSet{rapid.Uint32().Draw(t, "partition"), anyPosition.Draw(t, "intent"), anyEffects.Draw(t, "effects"), 0}
		}), 1, 3).Draw(t, "writeSets")

		table := NewTable(0, 1)
		for i, value := range [][]byte{locked.encode(), encodeDecision(id, writeSets)} {
			key := recordKey([]byte{IntentSpace, DecisionSpace}[i], 2)
			if NewTable(0, 1).Load(key, value[:rapid.IntRange(0, len(value)-1).Draw(t, "cut")], at) == nil {
				t.Fatalf("a part of the record %x is loaded", key)
			}
			if err := table.Load(key, value, at); err != nil {
				t.Fatal(err)
			}
		}
		if got := table.intents[2]; !same(got.Intent, locked) || got.position != at {
			t.Fatalf("the intent %v at %v is loaded as %v", locked, at, got)
		}
		if got, want := *table.decisions[2], (decision{id, at, writeSets}); !same(got, want) {
			t.Fatalf("the decision %v is loaded as %v", want, got)
		}
	})
}

// FuzzDecode reads any bytes as a step and as records. What is accepted must survive another encoding.
func FuzzDecode(f *testing.F) {
	id, key := ID{1, 2, 3}, command.UserKey([]byte("k"))
	s := writeSet{1, partition.Position{Epoch: 4, LSN: 5}, []effect.Effect{{Kind: effect.Set, Key: key, Value: []byte("v")}}, 0}
	f.Add(s.finish(id).Message().Commands[0][1])
	f.Add(newStep(Lock, 1, id, []command.State{{Key: key, Depth: command.Whole}}, 9, nil).Message().Commands[0][1])
	f.Add((&Intent{id, [][]byte{key[1:]}, true}).encode())
	f.Add(encodeDecision(id, []writeSet{s}))
	staged := writeSet{partition: 1, intent: s.intent, pieceBytes: 700}
	f.Add(staged.finish(id).Message().Commands[0][1])
	f.Add(encodeDecision(id, []writeSet{staged}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := ParseStep(stepRequest(b)); err == nil {
			if again, err := ParseStep(s.Message()); err != nil || !same(sent(again), sent(s)) {
				t.Errorf("the step %v changes: %v", sent(s), err)
			}
		}
		if i, err := DecodeIntent(b); err == nil {
			if again, err := DecodeIntent(i.encode()); err != nil || !same(again, i) {
				t.Errorf("the intent %v becomes %v, %v", i, again, err)
			}
		}
		if id, writeSets, err := decodeDecision(b); err == nil {
			if other, again, err := decodeDecision(encodeDecision(id, writeSets)); err != nil || other != id || !same(again, writeSets) {
				t.Errorf("the decision %v becomes %v, %v", writeSets, again, err)
			}
		}
	})
}
