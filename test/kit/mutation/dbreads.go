package mutation

// dbReadRules are the [LibraryRules] of reads on followers.
var dbReadRules = []Rule{
	{
		Name: "db-local-departure", Broken: "a write does not wait for an evicted reader with an outdated map",
		Edits: []Edit{{replicationDir + "round.go", "return r.awaitDepartures(ctx, p)", "return true, nil"}},
	},
	{
		Name: "db-local-step-down", Broken: "a primary that steps down does not wait for a departing reader",
		Edits: []Edit{{replicationDir + "evict.go", ` || r.departingReader(p) != ""`, ""}},
	},
	{
		Name: "db-local-pending", Broken: "a follower reads a pending key locally",
		Edits: []Edit{{replicaDir + "localread.go", " || s.pending[key] {", " {"}},
	},
	{
		Name: "db-local-overtaken", Broken: "a local read that a write overtakes is not discarded",
		Edits: []Edit{{replicaDir + "localread.go", "r.overtaken || ", ""}},
	},
	{
		Name: "db-local-unclean", Broken: "a restarted follower reads locally before a clean request",
		Edits: []Edit{{replicaDir + "localread.go", "s.readVersion != p.Version || ", ""}},
	},
	{
		Name: "db-local-learner", Broken: "a learner reads locally",
		Edits: []Edit{{replicaDir + "localread.go", "!state.HasInSync(p, h.ID, h.Store)", "!state.HasInSync(p, h.ID, h.Store) && false"}},
	},
	{
		Name: "db-local-lease", Broken: "a local read that outlasts its lease is not discarded",
		Edits: []Edit{{replicaDir + "localread.go", "m := h.LeasedMap()", "m := h.Map()"}},
	},
	{
		Name: "db-local-moved", Broken: "a local read of a replica that moves away meanwhile is not discarded",
		Edits: []Edit{{replicaDir + "localread.go", " && p.Version == r.partition.Version", ""}},
	},
	{
		Name: "db-local-late-commit", Broken: "a local read returns a late commit",
		Edits: []Edit{{replicationDir + "localread.go", "!doubt.MayHaveCaused(item)", "(true || doubt.MayHaveCaused(item))"}},
	},
	{
		Name: "db-local-foreign", Broken: "a local read returns a version of another cluster",
		Edits: []Edit{{replicaDir + "localread.go", "item.Version.After(s.fence)", "false"}},
	},
	{
		Name: "db-local-replicate", Broken: "the first Replicate does not stop local reads",
		Edits: []Edit{{replicaDir + "request.go", "h.readsStopped.Store(true)", "h.readsStopped.Store(false)"}},
	},
	{
		Name: "db-local-after-replicate", Broken: "Replicate stops no local reads of a later process",
		Edits: []Edit{{replicationDir + "localread.go", ` || m.Metadata[replicateKey] != ""`, ""}},
	},
	{
		Name: "db-local-idle", Broken: "followers do not read locally again after a change of an idle partition",
		Edits: []Edit{{replicationDir + "unlogged.go", "db.settleAgain(i)", "_ = i"}},
	},
	{
		Name: "db-local-hangs", Broken: "a follower whose storage hangs does not leave its reads to the primary",
		Edits: []Edit{{replicationDir + "localread.go", "return hasJustFailed || ", "return hasJustFailed && "}},
	},
	{
		Name: "db-shared-large", Broken: "reads of large values do not leave the shared connection",
		Edits: []Edit{{replicationDir + "smallreads.go", "size(resp) > follower.SharedBytes", "size(resp) < -follower.SharedBytes"}},
	},
}

// dbUpdateRules are the [LibraryRules] of combined updates.
var dbUpdateRules = []Rule{
	{
		Name: "db-group-same-version", Broken: "combined updates do not see distinct versions",
		Edits: []Edit{{replicationDir + "updategroup.go", "version.Counter++", "version.Counter += 0"}},
	},
	{
		Name: "db-group-unreserved", Broken: "combined updates see distinct versions that a write gets too",
		Edits: []Edit{{replicationDir + "updategroup.go", "Reserve(t.partition.Epoch, groupUpdates)", "Reserve(t.partition.Epoch, 1)"}},
	},
	{
		Name: "db-group-early-error", Broken: "a combined update returns an error for a value that was never committed",
		Edits: []Edit{{replicationDir + "updategroup.go", "case err != nil:", "case false:"}},
	},
	{
		Name: "db-group-shared-value", Broken: "combined updates that fail change the value",
		Edits: []Edit{{replicationDir + "updategroup.go", "bytes.Clone(t.item.Value)", "t.item.Value[:]"}},
	},
	{
		Name: "db-group-conflict", Broken: "combined updates do not run again after a conflict",
		Edits: []Edit{{replicationDir + "updategroup.go", "fault.ErrUnknown) {\n\t\treturn errNotCombined", "fault.ErrUnknown) {\n\t\treturn nil"}},
	},
	{
		Name: "db-group-cancelled", Broken: "a cancelled update stays in its group",
		Edits: []Edit{{replicationDir + "update.go", "if err := ctx.Err(); err != nil {", "if err := ctx.Err(); false {"}},
	},
	{
		Name: "db-group-blocked", Broken: "a combined update that blocks or panics holds up its group",
		Edits: []Edit{{replicationDir + "updategroup.go", "time.After(time.Until(deadline))", "time.After(time.Hour)"}},
	},
}
