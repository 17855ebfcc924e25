package durablefs

// Space is the size of a file system, as df reports it.
type Space struct {
	// Free is the number of bytes that a user without privileges can still write.
	Free uint64
	// Total is the size in bytes.
	Total uint64
}
