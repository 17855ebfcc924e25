package companion

import (
	"io"
	"os"
)

// ChildPipe is the pipe of a child, as the first process of a container reads it.
func ChildPipe(f *os.File) io.Reader { return childPipe{f} }
