// Package api has the errors, limits and types that an application meets when it uses the store.
// It imports no part of the server, so that a client stays small.
package api

// Version is the version of the HTTP API that this package describes. Clients send it in the
// header Clusterkit-Api-Version.
const Version = "1"

// Limits, enforced before a body is read into memory. A node with little memory has lower limits for
// batches and their answers, and so has a cluster that still uses a protocol before 4. The error with
// [CodeTooLarge] then says so.
const (
	MaxKeyBytes        = 4 << 10
	MaxLargeValueBytes = 16 << 20
	// MaxLargeBatchCommands and MaxLargeBatchBytes limit the number of commands in a batch,
	// and the total size of their keys and values.
	MaxLargeBatchCommands = 1 << 17
	MaxLargeBatchBytes    = 72 << 20
	// MaxLargeAnswerBytes limits the total size of the values in the response to a batch
	// or to [Keys].
	MaxLargeAnswerBytes = 72 << 20
	// MaxLargeBatchJSON and MaxLargeAnswerJSON are the same limits for the JSON encoding, in
	// which text takes at most twice its size.
	MaxLargeBatchJSON  = 2*MaxLargeBatchBytes + 256*MaxLargeBatchCommands
	MaxLargeAnswerJSON = 2*MaxLargeAnswerBytes + 256*MaxLargeBatchCommands
	// MaxTTL is a hundred years, in milliseconds.
	MaxTTL = 100 * 365 * 24 * 3600 * 1000
	// MaxScanItems limits the number of items in a page of a scan.
	MaxScanItems = 1024
)

// Databases is the number of databases. Each is a separate set of keys, and has a number from 0 on.
// Requests that name none use database 0. Locks and objects are always there.
const Databases = 16

// TimerPrefix begins the key of each call of an object that waits for its time.
const TimerPrefix = "object.timer/"

// RememberedFor is the time in milliseconds for which the cluster remembers the
// response to a request with an ID.
const RememberedFor = 10 * 60 * 1000
