//go:build !unix

package degraded

import "time"

// processCPUTime returns a time that grows like that of a busy process, because the real one is unknown
// here. The process then never counts as starved.
func processCPUTime() time.Duration { return time.Duration(time.Now().UnixNano()) }
