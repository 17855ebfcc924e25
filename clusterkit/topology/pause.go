package topology

// CopiesPaused reports whether a pause holds back the copies of a partition. An under-replicated partition
// is exempt: it has fewer running in-sync replicas than both its plan and the replication factor require.
func CopiesPaused(m *Map, p *Partition) bool {
	required := min(len(p.Desired), m.Config.ReplicationFactor)
	return m.Paused && LiveInSync(m, p) >= required
}
