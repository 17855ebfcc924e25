package storage

// Salvage is [Store.Snapshot] for data that may be corrupt. Each unreadable value becomes a placeholder, and
// malformed items are left out. If keys are missing, [Snapshot.Next] returns [ErrCorrupt] after all others.
func (s *Store) Salvage(partition uint32) (*Snapshot, error) {
	return s.openSnapshot(partition, &Snapshot{store: s, salvages: true})
}
