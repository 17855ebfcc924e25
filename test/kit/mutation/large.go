package mutation

const (
	txnLarge    = "kvstore/internal/txn/large.go"
	txnPieces   = "kvstore/internal/txn/pieces.go"
	idempotency = "kvstore/internal/command/idempotency.go"
)

// largeRules returns the rules of the section "Large requests" of kvstore/DESIGN.md, in its order.
func largeRules() []Rule {
	rule := func(name, broken string, edits ...Edit) Rule {
		return Rule{Name: "large-" + name, Broken: broken, Transactions: true, Edits: edits}
	}
	return []Rule{
		rule("refusal-stored", "the refusal of a request that is repeated as a large one is remembered",
			Edit{idempotency, "outcome.Rejected != nil && tx.willGrow(outcome.Rejected)", "false"}),
		rule("home-unlocked", "a large request does not lock the keys in its home",
			Edit{txnLocks, " || c.requests.Large", ""}),
		rule("decide-unstaged", "a large request commits although a piece is not staged",
			Edit{txnLarge, "failed := c.stage(id, writeSets); failed != nil", "failed := c.stage(id, writeSets); false"}),
		rule("stage-uncommitted", "a repeated Stage is confirmed before the first is committed",
			Edit{txnPieces, "x.After = t.lastStepLSN // the first", "// the first"}),
		rule("stage-twice", "a repeated Stage stores its piece again",
			Edit{txnPieces, "if s.pieceIndex < t.intents[slot].staged {", "if false {"}),
		rule("apply-undecided", "the pieces of a request that has given up are applied",
			Edit{txnPieces, " && (finish.Large || i.applied > 0)", ""}),
		rule("keep-dropped", "the pieces of a request that has given up stay",
			Edit{txnPieces, "for index := range held.staged {", "for index := range 0 {"}),
		rule("keep-applied", "the entry that applies a piece does not delete it",
			Edit{txnPieces, "return append(effects, effect.Effect{Kind: effect.Delete, Key: key})", "return effects"}),
		rule("apply-stale", "a Finish applies the piece that it has read, although another has applied it",
			Edit{txnPieces, "if !bytes.Equal(key, s.piece.Key) {", "if !bytes.Equal(key, s.piece.Key) && false {"}),
		rule("load-no-pieces", "a new primary does not load the pieces",
			Edit{txnTable, "return t.loadPiece(key)", "return nil"}),
		rule("unlock-early", "the keys are unlocked after the first piece",
			Edit{txnTable, "t.intents[slot].applied++", "t.intents[slot].applied++\nfor _, key := range t.intents[slot].Keys {\ndelete(t.locked, string(key))\n}"}),
		rule("last-unplaced", "a read does not wait for the last piece when that is appended",
			Edit{txnTable, " || t.lastPieceLSN == at.LSN {", " {"}),
		rule("forget-early", "a decision is deleted after the first piece",
			Edit{txnLarge, "done.Err == nil && done.hasMore {", "false {"}),
		rule("snapshot-torn", "a scan reads a snapshot while a request is half applied",
			Edit{txnPieces, "i.applied > 0 && slices.ContainsFunc(i.Keys, matches)", "false"}),
		rule("snapshot-late", "a scan reads a snapshot from before the last piece of a request",
			Edit{txnPieces, "t.lastPieceLSN <= committed && ", ""}),
	}
}
