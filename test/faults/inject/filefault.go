package inject

// An [Injector] makes single file operations of a child process fail or wait. The
// program is not changed: a seccomp filter holds each system call on a file until
// this process has decided whether it runs or returns an error.
//
// A call that fails has no effect. Reads and writes of mapped memory are no system
// calls, and cannot fail in this way.
//
// It needs Linux 5.19, but no privileges.

// Op is a kind of file operation.
type Op string

// The kinds of operations.
const (
	// Create makes a directory, or opens a file with O_CREAT.
	Create Op = "create"
	Open   Op = "open"
	// Read also lists a directory.
	Read  Op = "read"
	Write Op = "write"
	// Sync also applies to mapped files.
	Sync Op = "sync"
	// Truncate sets the size of a file, or allocates its space.
	Truncate Op = "truncate"
	Map      Op = "map"
	Rename   Op = "rename"
	Remove   Op = "remove"
	// Stat asks about a file or its file system.
	Stat  Op = "stat"
	Lock  Op = "lock"
	Close Op = "close"
)

// Call is one operation on a file.
type Call struct {
	Op Op
	// Path is absolute. For Rename, it is the old name.
	Path string
}
