//go:build !linux

package machine

import "time"

// bootID returns "", so that each start of a node counts as a reboot.
func bootID() string { return "" }

// uptime returns zeros, because the uptime is unknown.
func uptime() (total, asleep time.Duration) { return 0, 0 }
