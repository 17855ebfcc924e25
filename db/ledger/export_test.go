package ledger

// IsSynced reports whether a power failure would lose nothing of the journal.
func (l *Ledger) IsSynced() bool { return l.journal.IsSynced() }
