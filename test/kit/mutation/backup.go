package mutation

const archiveDir = "cmd/kvctl/internal/archive/"

// BackupRules are the rules of a continuous backup. A test of kvctl notices if one is broken.
var BackupRules = []Rule{
	{
		Name: "backup-overlap", Broken: "a snapshot lacks the changes that were stored while it was read",
		Edits: []Edit{{archiveDir + "moment.go", "len(c.changes) - s.Overlap", "len(c.changes)"}},
	},
	{
		Name: "backup-past-cut", Broken: "the logs are read to their ends, and not to the cut",
		Edits: []Edit{{archiveDir + "follow.go", "want.Through = cut[p]", "_ = cut[p]"}},
	},
	{
		Name: "backup-lost-log", Broken: "a log that has moved on is followed from its end, without a snapshot",
		Edits: []Edit{{archiveDir + "keeper_cuts.go", "k.needsSnapshot[p] = true\n\t\t\tlost = append(lost, p)", "err = k.startLog(ctx, p)"}},
	},
	{
		Name: "backup-next-cut", Broken: "a restore takes the first cut after the time",
		Edits: []Edit{{archiveDir + "moment.go", "return entries[:end], e, nil", "return append(entries, e), entry{}, nil"}},
	},
	{
		Name: "backup-always-idle", Broken: "a restore prints the requested time, although keys have changed since its cut",
		Edits: []Edit{{archiveDir + "moment.go", "case next.Idle:", "case true:"}},
	},
	{
		Name: "backup-silent-gap", Broken: "the writer does not report a gap",
		Edits: []Edit{{archiveDir + "keeper_cuts.go", "if e.Gap {", "if false {"}},
	},
}
