// Package replica holds the keys of one node. Package engine replicates the log of each partition;
// this package turns the committed entries into keys, and lets package primary execute requests.
//
// A committed write passes through three places:
//
//	log --Commit--> overlay (memory) --applier--> storage (disk)
//
// A read looks at the overlay first, then at the cache, and then at the storage. The write is
// durable in the log, so the applier may take its time.
//
// Read replica.go first, then attempt.go and env.go. Reads of many keys begin in view.go.
package replica
