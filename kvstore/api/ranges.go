package api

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
