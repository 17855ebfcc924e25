package kvwire

import (
	"encoding/json"
	"strconv"
	"strings"
)

// Paths of the HTTP API.
const (
	// PathKV is followed by the percent-encoded key. Any sequence of 1 to
	// api.MaxKeyBytes bytes is a valid key, and an encoded slash is part of it. GET,
	// HEAD, PUT and DELETE read, write and delete the value. POST executes the api.Op
	// in [QueryOp] and returns an api.Result. The body is the value of a set or an
	// append. PUT and POST accept [QueryTTL].
	PathKV = "/v1/kv/"
	// PathBatch accepts POST with an api.Batch.
	PathBatch = "/v1/batch"
	// PathMGet accepts POST with api.Keys, which may be in different partitions.
	PathMGet = "/v1/mget"
	// PathScan answers GET with an api.ScanAnswer: one page of the keys with a prefix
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
	// api.ScanAnswer.Cursor of that page.
	QueryCursor = "cursor"
	// QueryLimit is the maximum number of items in a page. The default is
	// [DefaultScanItems]. A page with fewer items is not necessarily the last one.
	QueryLimit = "limit"
	// QueryValues, when "false", leaves out the values, which is much faster if they are large.
	QueryValues = "values"
	// QueryStream, when "true", returns all keys in one response: an api.ScanItem in JSON in each
	// line. If the scan fails, the last line is an api.ErrorBody.
	QueryStream = "stream"
	// QueryNewer, when "true", continues with a newer snapshot of the partition if
	// the snapshot of the cursor no longer exists. Without it, the scan fails with
	// api.CodeSnapshotGone.
	QueryNewer = "newer"
)

// Query parameters of PUT and POST [PathKV].
const (
	QueryOp = "op"
	// QueryDelta is the number that an increment adds. The default is 1.
	QueryDelta = "delta"
	// QueryTTL is the time after which the value expires, in the format of Go
	// durations: "10s", "1h30m". Without it the value does not expire. It is
	// required for api.OpExpire, where "0" means no expiry.
	QueryTTL = "ttl"
)

const (
	// DefaultScanItems is the default of [QueryLimit] for [PathScan].
	DefaultScanItems = 100
	// MaxScanBytes limits the total size of the keys and values in a page of a scan. One item always fits.
	MaxScanBytes = 1 << 20
	// MaxCursorBytes is longer than any cursor.
	MaxCursorBytes = 8 << 10
	// MaxClientBytes limits the length of api.RequestID.Client.
	MaxClientBytes = 64
)

// QueryDatabase is the number of the database, on all paths for keys. An unsorted scan also takes
// [QueryAllDatabases].
const QueryDatabase = "db"

// QueryAllDatabases makes [PathScan] read all databases of a partition from one snapshot, in the
// order of their numbers.
const QueryAllDatabases = "all"

// AllDatabases stands for all databases where a scan or a watch takes a number.
const AllDatabases = -1

// Paths for the keys in a range. [QueryPrefix], [QueryStart] and [QueryEnd] select the keys.
// With [QueryLimit], a request handles at most that many, and its answer may have a cursor.
// The same request with [QueryCursor] then continues.
const (
	// PathCount answers GET with an api.CountAnswer.
	PathCount = "/v1/count"
	// PathKeys accepts DELETE, and answers with an api.DeleteAnswer. The request needs a prefix, or
	// a start and an end. None of them may be empty. It refuses conditions and request IDs.
	PathKeys = "/v1/keys"
)

// Query parameters for keys in order. Keys are compared byte by byte.
const (
	// QuerySorted, when "true", makes [PathScan] return the keys of all partitions in order.
	// [QueryStart], [QueryEnd] and [QueryReverse] imply it. With [QueryStream], [QueryLimit] then
	// limits the whole response.
	QuerySorted = "sorted"
	// QueryStart is the lowest key of the range, in both directions.
	QueryStart = "start"
	// QueryEnd is the lowest key above the range, in both directions. Empty means no bound.
	QueryEnd = "end"
	// QueryReverse, when "true", begins with the highest key.
	QueryReverse = "reverse"
	// QueryDryRun, when "true", makes [PathKeys] count the keys and delete none.
	QueryDryRun = "dry_run"
	// Base64Suffix follows [QueryPrefix], [QueryStart] or [QueryEnd] if the value is in base64.
	Base64Suffix = "_base64"
)

// DetailDeleted is the detail of an api.Error of [PathKeys] that says how many keys the request is
// known to have deleted.
const DetailDeleted = "deleted"

// PathElements is followed by the percent-encoded key of a collection. It answers GET with an
// api.ElementPage, and takes [QueryCursor] and [QueryLimit].
const PathElements = "/v1/elements/"

// DefaultElements is the default of [QueryLimit] for [PathElements].
const DefaultElements = 100

// FormatScore returns a score as an argument for a command, without any loss.
func FormatScore(score float64) string {
	if text, err := json.Marshal(score); err == nil { // it uses an exponent only for extreme numbers
		return string(text)
	}
	infinity := strconv.FormatFloat(score, 'g', -1, 64)
	return strings.ToLower(strings.TrimPrefix(infinity, "+"))
}

// PathCommands accepts POST with api.Commands, and answers with api.Replies.
const PathCommands = "/v1/commands"

// PathWatch answers GET with a stream of server-sent events. Each event is an api.WatchEvent,
// and its ID is the cursor. [QueryPrefix] selects the keys. [QueryCursor], or the header
// Last-Event-ID, continues after an earlier event.
const PathWatch = "/v1/watch"
