package clusterkit

// ObserveMaps registers f to be called with every map that this node applies.
// Watch skips maps that were replaced before they were read. Call ObserveMaps
// before Start; f must not block.
func (ck *ClusterKit) ObserveMaps(f func(m *Map)) {
	published := ck.state.Published
	ck.state.Published = func(prev, next *Map) {
		published(prev, next)
		f(next)
	}
}

// TakeSnapshot makes a Raft snapshot and deletes almost all of the log before
// it. So other nodes have to be sent the snapshot.
func (ck *ClusterKit) TakeSnapshot() error {
	r := ck.addressBook.Raft.Load()
	config := r.ReloadableConfig()
	config.TrailingLogs = 1
	if err := r.ReloadConfig(config); err != nil {
		return err
	}
	return r.Snapshot().Error()
}

// HasServer reports whether this node's Raft configuration has the server.
func (ck *ClusterKit) HasServer(raftID string) bool {
	for _, server := range ck.addressBook.Servers() {
		if string(server.ID) == raftID {
			return true
		}
	}
	return false
}
