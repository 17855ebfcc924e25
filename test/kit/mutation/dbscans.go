package mutation

const appDataDir = "db/appdata/"

// dbScanRules are the [LibraryRules] of DB.Scan.
var dbScanRules = []Rule{
	{
		Name: "db-scan-dirty-page", Broken: "a scan returns a write in flight",
		Edits: []Edit{{replicationDir + "scanpage.go", "clean != nil {", "false {"}},
	},
	{
		Name: "db-scan-dirty-absent-key", Broken: "a page without an item waits for no dirty key, so a scan shows a deletion in flight",
		Edits: []Edit{{replicationDir + "scanpage.go", "whenSpanClean(page.Covered(req.Span)); clean != nil {", "whenSpanClean(page.Covered(req.Span)); clean != nil && len(page.Items) > 0 {"}},
	},
	{
		Name: "db-scan-any-dirty-key", Broken: "a dirty key outside its range blocks a scan",
		Edits: []Edit{{replicationDir + "dirty.go", "if span.Contains(key) {", "if key != \"\" {"}},
	},
	{
		Name: "db-scan-starves", Broken: "a scan waits for a moment without a write in its range",
		Edits: []Edit{{replicationDir + "scanpage.go", "return page, t.awaitReplicas(ctx, clean)", "_ = t.awaitReplicas(ctx, clean)\n\t\treturn t.readPageOnce(ctx, req)"}},
	},
	{
		Name: "db-scan-blocks-writes", Broken: "writes wait for a page",
		Edits: []Edit{{replicationDir + "scanpage.go", "\tdefer t.pageReads.Release(1)\n", "\tdefer t.pageReads.Release(1)\n\tif end, err := t.host.Sequencer.BeginRepair(ctx, t.partition.Index); err == nil {\n\t\tdefer end()\n\t}\n"}},
	},
	{
		Name: "db-scan-before-open", Broken: "a new primary serves a page before it knows the pending keys",
		Edits: []Edit{{replicationDir + "scanpage.go", "err := t.awaitReplicas(ctx, t.dirty.known);", "err := ctx.Err();"}},
	},
	{
		Name: "db-scan-without-lease", Broken: "a page does not check the lease",
		Edits: []Edit{{replicationDir + "scanpage.go", "if !t.host.IsPrimary(t.partition) {", "if false {"}},
	},
	{
		Name: "db-scan-across-repair", Broken: "a scan returns a page that a repair has changed",
		Edits: []Edit{{replicationDir + "repair.go", "\tt.dirty.watches.record(keys)\n", ""}},
	},
	{
		Name: "db-scan-any-repair", Broken: "repairs outside its range starve a scan",
		Edits: []Edit{{replicationDir + "repairwatch.go", " && span.Contains(w.lowest)", ""}},
	},
	{
		Name: "db-scan-late-commit", Broken: "a scan returns a late commit that only the primary has",
		Edits: []Edit{{replicationDir + "scanpage.go", "if err == nil && len(suspects) > 0 {", "if false {"}},
	},
	{
		Name: "db-scan-late-deletion", Broken: "a scan misses a key that a late commit has deleted only on the primary",
		Edits: []Edit{{replicationDir + "scansuspects.go", "if span.Contains(key) && ", "if held.Exists() && span.Contains(key) && "}},
	},
	{
		Name: "db-scan-stays-eligible", Broken: "a replica that the repair of a late commit has left out stays eligible",
		Edits: []Edit{{replicationDir + "latecommits.go", "err = t.RevokeEligible(ctx, t.partition)", "err = ctx.Err()"}},
	},
	{
		Name: "db-scan-ends-at-suspect", Broken: "a scan ends at the first late commit that its page has not repaired",
		Edits: []Edit{{replicationDir + "scansuspects.go", "\t\tpage.Next = next\n", ""}},
	},
	{
		Name: "db-scan-skips-partition", Broken: "a scan leaves out an unavailable partition",
		Edits: []Edit{{replicationDir + "scan.go", "\tif err != nil {\n\t\treturn err\n\t}\n\tc.add(", "\tif err != nil {\n\t\tpage = appdata.ScanPage{}\n\t}\n\tc.add("}},
	},
	{
		Name: "db-scan-skips-next", Broken: "a page begins after the key at which the last one has stopped",
		Edits: []Edit{{replicationDir + "scancursor.go", "c.rest.Start = page.Next", "c.rest.Start = appdata.Successor(page.Next)"}},
	},
	{
		Name: "db-scan-repeats-key", Broken: "a resumed scan returns its last key again",
		Edits: []Edit{{replicationDir + "scanrange.go", "appdata.Successor(r.After)", "r.After"}},
	},
	{
		Name: "db-scan-out-of-order", Broken: "a scan does not wait for the partition that has the next key",
		Edits: []Edit{{replicationDir + "scancursor.go", "\treturn c.rest.Start\n", "\treturn \"\\xff\"\n"}},
	},
	{
		Name: "db-scan-short-read", Broken: "a Storage.Read that stops early ends a scan",
		Edits: []Edit{{appDataDir + "scan.go", "found.Items == 0 {", "found.Items < call.MaxItems {"}},
	},
	{
		Name: "db-scan-shows-tombstones", Broken: "a scan returns deleted keys",
		Edits: []Edit{{replicationDir + "scanpage.go", "item.Deleted || isMisplaced", "isMisplaced"}},
	},
	{
		Name: "db-scan-misplaced-key", Broken: "a scan returns a key from two partitions",
		Edits: []Edit{{replicationDir + "scanpage.go", "item.Deleted || isMisplaced", "item.Deleted || isMisplaced && false"}},
	},
	{
		Name: "db-scan-foreign-version", Broken: "a scan returns an item from another cluster",
		Edits: []Edit{{replicationDir + "scanpage.go", "item.Version, latest); err != nil", "item.Version, latest); false"}},
	},
	{
		Name: "db-scan-unbounded-values", Broken: "a scan holds a large value of each partition",
		Edits: []Edit{{appDataDir + "scan.go", "b.limits.TakeStart && item.Key == b.span.Start", "len(b.page.Items) == 0"}},
	},
	{
		Name: "db-scan-unbounded-buffers", Broken: "the buffers of a scan grow with the partitions",
		Edits: []Edit{{replicationDir + "scancursor.go", "min(scanBytes/len(partitions), appdata.BatchBytes)", "appdata.BatchBytes"}},
	},
	{
		Name: "db-scan-unbounded-requests", Broken: "a scan sends a request for each partition at once",
		Edits: []Edit{{replicationDir + "scan.go", "SetLimit(concurrentPages)", "SetLimit(-1)"}},
	},
	{
		Name: "db-scan-unbounded-reads", Broken: "scans can occupy the whole storage",
		Edits: []Edit{{replicationDir + "db.go", "NewWeighted(concurrentPageReads)", "NewWeighted(1 << 20)"}},
	},
	{
		Name: "db-scan-page-times-out", Broken: "a page of a slow storage never ends in time",
		Edits: []Edit{{appDataDir + "scan.go", "time.Since(b.began) > scanTime", "false"}},
	},
	{
		Name: "db-scan-reads-past-end", Broken: "a short scan reads far beyond its range",
		Edits: []Edit{{appDataDir + "scan.go", "yield(item) && !b.complete", "yield(item)"}},
	},
	{
		Name: "db-scan-keeps-broken-primary", Broken: "a primary that cannot read a page keeps its role",
		Edits: []Edit{{replicationDir + "scanpage.go", "\t\t\tt.reportUnreadable(page.Next)\n", ""}},
	},
	{
		Name: "db-scan-writes-ledger", Broken: "a scan that stops early reads little, but writes to the ledger",
		Edits: []Edit{{replicationDir + "scanpage.go", "t.reader.Scan(", "t.host.Storage.Scan("}},
	},
	{
		Name: "db-scan-reads-ahead", Broken: "a scan that stops early reads not a little, but its whole buffer",
		Edits: []Edit{{replicationDir + "scan.go", "max(firstScanBytes, ", "max(scanBytes, "}},
	},
	{
		Name: "db-scan-degrades-node", Broken: "a node is degraded because its reads wait for pages",
		Edits: []Edit{{replicationDir + "slowreads.go", "|| overlapsPage {", "|| overlapsPage && false {"}},
	},
}
