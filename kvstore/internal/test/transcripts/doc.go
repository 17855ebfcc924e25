// Package transcripts has only tests. Its scripts take one partition through writes, reads, failovers
// and a migration, and record every message, fsync and commit. Start with testdata/README.md.
package transcripts
