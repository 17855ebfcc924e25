//go:build unix && !linux

package timing

import "time"

// pause sleeps with the accuracy of Go's timers.
func pause(d time.Duration) { <-time.After(d) }
