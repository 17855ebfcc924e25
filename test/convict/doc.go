// Package convict proves that the load tester finds the violations that it
// looks for. Its tests run stores that are known to be wrong, and fail unless
// the load tester convicts each of them. Examples are nodes with one broken
// protocol rule, a configuration with a single copy, and Redis Cluster with its
// asynchronous replication.
//
// The tests need the build tag "convict"; see make planted SUITE=processes.
package convict
