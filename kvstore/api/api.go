// Package api is the wire contract between kvnode and its clients: paths,
// headers, limits and the error taxonomy. It imports the standard library
// only, so that a client does not pull in the server.
package api

// Version is the version of the HTTP API that this package describes. Clients send it as
// [HeaderAPIVersion].
const Version = "1"

// Paths of the HTTP API.
const (
	// PathKV is followed by the percent-encoded key. Any sequence of 1 to
	// [MaxKeyBytes] bytes is a valid key, and an encoded slash is part of it. GET,
	// HEAD, PUT and DELETE read, write and delete the value. POST executes the [Op]
	// in [QueryOp] and returns a [Result]. The body is the value of a set or an
	// append. PUT and POST accept [QueryTTL].
	PathKV = "/v1/kv/"
	// PathBatch accepts POST with a [Batch].
	PathBatch = "/v1/batch"
	// PathMGet accepts POST with [Keys], which may be in different partitions.
	PathMGet = "/v1/mget"
	// PathScan answers GET with a [ScanAnswer]: one page of the keys with a prefix
	// and their values.
	PathScan = "/v1/scan"
)

// Query parameters of GET [PathScan]. A request without [QueryCursor] starts a
// new scan. It covers all partitions in turn, or only one if the prefix contains a
// complete {tag}.
const (
	// QueryPrefix is the percent-encoded prefix of the keys. Empty matches all
	// keys.
	QueryPrefix = "prefix"
	// QueryPartition limits the scan to the partition with this number.
	QueryPartition = "partition"
	// QueryCursor continues after an earlier page. Its value is the
	// [ScanAnswer.Cursor] of that page.
	QueryCursor = "cursor"
	// QueryLimit is the maximum number of items in a page. The default is
	// [DefaultScanItems]. A page with fewer items is not necessarily the last one.
	QueryLimit = "limit"
	// QueryValues, when "false", leaves out the values, which is much faster if they are large.
	QueryValues = "values"
	// QueryStream, when "true", returns all keys in one response: a [ScanItem] in JSON in each
	// line. If the scan fails, the last line is an [ErrorBody].
	QueryStream = "stream"
	// QueryNewer, when "true", continues with a newer snapshot of the partition if
	// the snapshot of the cursor no longer exists. Without it, the scan fails with
	// [CodeSnapshotGone].
	QueryNewer = "newer"
)

// Query parameters of PUT and POST [PathKV].
const (
	QueryOp = "op"
	// QueryDelta is the number that an increment adds. The default is 1.
	QueryDelta = "delta"
	// QueryTTL is the time after which the value expires, in the format of Go
	// durations: "10s", "1h30m". Without it the value does not expire. It is
	// required for [OpExpire], where "0" means no expiry.
	QueryTTL = "ttl"
)

// Headers of the HTTP API. PUT, POST and DELETE also support "If-Match", with a
// quoted version or *, and "If-None-Match: *". Responses also carry the quoted
// version as "ETag".
const (
	// HeaderAPIVersion names the API version of a request and its response. Nodes know only [Version].
	HeaderAPIVersion = "Clusterkit-Api-Version"
	// HeaderVersion is the version of the value as "epoch.lsn", in responses to GET
	// and PUT.
	HeaderVersion = "Clusterkit-Version"
	// HeaderTTL is the remaining time to live in milliseconds, in responses to GET.
	// A value without it does not expire. In requests, it is a deprecated form of
	// [QueryTTL].
	HeaderTTL = "Clusterkit-TTL"
	// HeaderClient and HeaderSeq are the [RequestID] of a PUT, POST or DELETE. They
	// make it safe to retry the request.
	HeaderClient = "Clusterkit-Client"
	HeaderSeq    = "Clusterkit-Seq"
	// HeaderNoForward makes a node that is not the primary answer 421 with
	// [CodeNotPrimary] instead of forwarding the request. Nodes set it on requests
	// that they forward, so that no request is forwarded twice.
	HeaderNoForward = "Clusterkit-No-Forward"
	// HeaderTimeout is the time in milliseconds that the client will wait for the
	// response. The server gives up early enough to report what happened.
	HeaderTimeout = "Clusterkit-Timeout"
	// HeaderLarge says what the node does if the request turns out to be a large one, which may take a
	// minute: [LargeAllow] or [LargeAsk]. The default is LargeAllow.
	HeaderLarge = "Clusterkit-Large"
)

// The values of [HeaderLarge].
const (
	// LargeAllow lets the node execute the request.
	LargeAllow = "allow"
	// LargeAsk makes the node refuse it with [CodeTooLarge], and with ReasonLarge as the detail "reason". The
	// client can then repeat it with LargeAllow, and with a longer timeout.
	LargeAsk    = "ask"
	ReasonLarge = "large_request"
)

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
	// MaxScanItems limits the number of items in a page of a scan. MaxScanBytes
	// limits the total size of their keys and values. One item always fits.
	MaxScanItems     = 1024
	DefaultScanItems = 100
	MaxScanBytes     = 1 << 20
	// MaxCursorBytes is longer than any cursor.
	MaxCursorBytes = 8 << 10
	// MaxClientBytes limits the length of [RequestID.Client].
	MaxClientBytes = 64
)

// RememberedFor is the time in milliseconds for which the cluster remembers the
// response to a request with an ID.
const RememberedFor = 10 * 60 * 1000
