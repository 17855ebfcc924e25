// Package golden tests that this tree opens the data of every release. The programs of each release
// have written the archives in testdata/RELEASE, so the tests build no old code.
//
// An archive has the data directories of a cluster, or a backup. Its file expected.json says what the
// clients have written. Never change or record again the archives of a release that has a successor.
//
//	store-stopped   kvnode after a clean stop. The nodes have different Raft snapshots
//	store-killed    the same cluster, killed under load, with transactions and a large request in flight
//	store-decided   killed when a large request is committed, and not yet applied
//	store-backup    a backup of that cluster, made with the release's kvctl
//	objects-killed  testdata/programs/bank, with timers that are due
//	objects-backup  a backup of it
//	db-stopped      testdata/programs/db, an application on NewDB, after a clean stop
//	db-killed       killed under load, while one node has missed writes and deletions
//
// Release 0.0.1 has more archives, for the tests of its converter.
//
// After a release, add it to release.All, and record its archives. That needs GNU tar and cp:
//
//	go test ./test/golden -run TestRecord -record
//
// If the release stores a new kind of data, first add that to the recorder and to the checks. The
// recorder serves only the last release. The git history has the one that recorded the earlier ones.
package golden
