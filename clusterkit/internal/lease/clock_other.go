//go:build unix && !linux

package lease

import "time"

// SystemClock reads Go's monotonic clock. On some systems it stops while the
// machine is suspended: do not suspend nodes there.
type SystemClock struct{}

// Now implements [Clock].
func (SystemClock) Now() time.Duration { return time.Since(processStart) }

var processStart = time.Now()
