package degraded

// AddOlderPeers sets the source of the verdicts about nodes up to release 0.5.0, whose reports have none.
// It must not block.
func (m *Monitor) AddOlderPeers(verdicts func() []Verdict) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.olderPeers = verdicts
}
