package txn

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// This file has what a partition does with the staged writes of a large request. large.go has an example.

// PieceSpace is the first byte of the keys under which a partition stages the writes of a large request.
// It stores them in pieces, each of which fits into one log entry. They are ordinary values, like intents,
// so failovers and moves carry them along. No client sees them.
//
//	key   = PieceSpace | slot of the intent (4) | number of the piece, from 0 (4)
//	value = effects, as package effect encodes a log entry
//
// The entry that applies a piece also deletes it. So a piece is applied once, and the pieces that remain
// tell a new primary how far its predecessor has come.
const PieceSpace = 8

const pieceKeyBytes = 1 + 4 + 4

func pieceKey(slot, index int) []byte {
	return binary.BigEndian.AppendUint32(recordKey(PieceSpace, uint32(slot)), uint32(index))
}

// SplitPieceKey returns the two numbers of a key in [PieceSpace].
func SplitPieceKey(key []byte) (slot, index int, err error) {
	if len(key) != pieceKeyBytes {
		return 0, 0, errors.New("it is no piece")
	}
	return int(binary.BigEndian.Uint32(key[1:])), int(binary.BigEndian.Uint32(key[5:])), nil
}

// loadPiece records a stored piece in its intent, which has been loaded before. The pieces may come in any
// order.
func (t *Table) loadPiece(key []byte) error {
	slot, index, err := SplitPieceKey(key)
	if err != nil {
		return err
	}
	if slot >= len(t.intents) || t.intents[slot] == nil {
		return nil // only a damaged disk loses an intent, and its last copy should still serve
	}
	held := t.intents[slot]
	if held.staged == 0 || index < held.applied {
		held.applied = index
	}
	held.staged = max(held.staged, index+1)
	return nil
}

// addPiece gives a [Stage] the effect that stores its piece. It stores nothing if the intent is gone, or
// if the step is a repetition.
func (t *Table) addPiece(s *Step, x *command.Execution) {
	slot := t.slotAt(s.position)
	s.confirmed = slot >= 0 && s.pieceIndex <= t.intents[slot].staged
	if !s.confirmed {
		return
	}
	if s.pieceIndex < t.intents[slot].staged {
		x.After = t.lastStepLSN // the first Stage may not be committed yet
		return
	}
	s.slots = []uint32{uint32(slot)}
	s.EncodePiece()
	x.SetEffects([]effect.Effect{{Kind: effect.Set, Key: pieceKey(slot, s.pieceIndex), Value: s.encodedEffects}})
	s.encodedEffects = nil // the coordinator keeps its steps until all pieces are staged
}

// EncodePiece encodes the piece of a [Stage], unless that is done. It does nothing for other steps. A piece
// can have a value of 16 MiB, so the primary calls this before it locks the log for [Table.Effects].
func (s *Step) EncodePiece() {
	if s.Kind == Stage && s.encodedEffects == nil {
		entry := effect.Entry{Effects: s.effects}
		s.encodedEffects = effect.Append(make([]byte, 0, effect.Size(entry)), entry)
	}
}

// appliesPieces reports whether a [Finish] applies staged writes of the intent, and does not drop them.
//
// Once a piece is applied, any Finish goes on with the rest. The request has committed then, even if a
// recovery from a lost majority has lost its decision. Half of its writes would damage a collection.
func (i *intent) appliesPieces(finish *Step) bool {
	return i.applied < i.staged && (finish.Large || i.applied > 0)
}

// nextPiece returns the piece that a [Finish] must read before it can apply it, or the zero value.
func (t *Table) nextPiece(finish *Step) command.Piece {
	slot := t.slotAt(finish.position)
	if slot < 0 || !t.intents[slot].appliesPieces(finish) {
		return command.Piece{}
	}
	held := t.intents[slot]
	return command.Piece{Key: pieceKey(slot, held.applied), MayBeLost: held.skipsLostPieces}
}

// SkipLostPieces lets the large requests that now have staged writes finish without the pieces that are
// absent. It returns a function that reports whether they have finished.
//
// Only an operator may cause this. A corrupt table can hide a piece that other replicas still have, so a
// [Finish] normally waits for its repair.
func (t *Table) SkipLostPieces() (finished func() bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	requests := &Barrier{table: t}
	for _, i := range t.intents {
		if i != nil && i.applied < i.staged {
			i.skipsLostPieces = true
			requests.intents = append(requests.intents, i)
		}
	}
	return requests.Passed
}

// pieceEffects returns the effects of a [Finish] for the intent in a slot, without the deletion of that
// intent. It sets s.hasMore if the intent must stay.
func (t *Table) pieceEffects(s *Step, slot int) []effect.Effect {
	held := t.intents[slot]
	if !held.appliesPieces(s) {
		effects := slices.Clip(s.effects)
		for index := range held.staged { // a large request has given up
			effects = append(effects, effect.Effect{Kind: effect.Delete, Key: pieceKey(slot, index)})
		}
		return effects
	}
	key := pieceKey(slot, held.applied)
	if !bytes.Equal(key, s.piece.Key) {
		// A repetition of this step has applied the piece that it has read. The sender tries again.
		s.hasMore = true
		return nil
	}
	s.hasMore = held.applied+1 < held.staged
	effects := s.piece.Effects
	s.piece.Effects = nil
	return append(effects, effect.Effect{Kind: effect.Delete, Key: key})
}

// WholeSince reports whether the committed keys have had each large request wholly or not at all, ever
// since the log was committed through an LSN. It is sure to be true if no such request has written
// meanwhile. Of the requests that are being applied now, only those count for which matches is true for
// a key. A reader of a snapshot asks this after it has taken the snapshot.
func (t *Table) WholeSince(committed uint64, matches func(key []byte) bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	halfApplied := func(i *intent) bool { return i != nil && i.applied > 0 && slices.ContainsFunc(i.Keys, matches) }
	return t.lastPieceLSN <= committed && !slices.ContainsFunc(t.intents, halfApplied)
}
