//go:build !linux

package clock

import "github.com/skshohagmiah/clusterkit/internal/engine/clocksync"

// bootID returns "", so that each start of a node counts as a reboot.
func bootID() string { return "" }

// uptime returns zeros, because the uptime is unknown.
func uptime() (total, asleep clocksync.Micros) { return 0, 0 }
