package api

// Paths for the keys in a range. [QueryPrefix], [QueryStart] and [QueryEnd] select the keys.
// With [QueryLimit], a request handles at most that many, and its answer may have a cursor.
// The same request with [QueryCursor] then continues.
const (
	// PathCount answers GET with a [CountAnswer].
	PathCount = "/v1/count"
	// PathKeys accepts DELETE, and answers with a [DeleteAnswer]. The request needs a prefix, or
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

// DetailDeleted is the detail of an [Error] of [PathKeys] that says how many keys the request is
// known to have deleted.
const DetailDeleted = "deleted"

// CountAnswer is the number of keys in a range.
type CountAnswer struct {
	Count int64 `json:"count"`
	// Cursor is set if the request had a limit, and more keys may follow.
	Cursor string `json:"cursor,omitempty"`
}

// DeleteAnswer is the result of deleting the keys in a range.
type DeleteAnswer struct {
	// Matched is the number of keys that were found. Deleted is lower in a dry run, and if keys
	// have expired or were deleted by others meanwhile.
	Matched int64 `json:"matched"`
	Deleted int64 `json:"deleted"`
	// Cursor is set if the request had a limit, and more keys may follow.
	Cursor string `json:"cursor,omitempty"`
}
