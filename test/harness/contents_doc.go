package harness

// The code in contents*.go fills a cluster with data of every kind, and checks later that it is all there.
// The tests of upgrades use it.
//
// Each type remembers what it has written, and encodes as JSON. The archives of package golden
// contain that JSON, so a change here must keep its fields and their meaning.
