//go:build unix && !linux

package bench

import "time"

// pause sleeps with the accuracy of Go's timers.
func pause(d time.Duration) { <-time.After(d) }
