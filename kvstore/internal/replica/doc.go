// Package replica holds the keys of one node. Package engine replicates the log of each partition;
// this package turns the committed entries into keys, and runs requests with package execute.
//
// A committed write passes through three places:
//
//	log --Commit--> overlay (memory) --applier--> storage (disk)
//
// The [overlay] has the committed writes that are not in the storage yet, and the [applier] moves
// them there in the background. It may take its time, because a committed write is durable in the
// log. A read looks at the overlay first, then at the cache, and then at the storage.
//
// The keys in this package are stored keys: the first byte names a database, or a key space of the
// store's own, and the client's key follows. See [command.StoredKey].
//
// A SET passes through attempt.go, admission.go, env.go and outbox.go, and after its commit through
// replica.go. A GET passes through reader.go and item.go. Reads of many keys begin in view.go.
package replica
