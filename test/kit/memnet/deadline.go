package memnet

import "time"

// deadline is a moment after which an operation fails; the zero value is none.
type deadline struct {
	at    time.Time
	timer *time.Timer
}

// set replaces the deadline, and calls wake when it passes later. A timer that fires at once is
// not needed, and with the race detector it can crash Go 1.26 in a synctest bubble.
func (d *deadline) set(at time.Time, wake func()) {
	d.stop()
	d.at = at
	if wait := time.Until(at); !at.IsZero() && wait > 0 {
		d.timer = time.AfterFunc(wait, wake)
	}
}

func (d *deadline) stop() {
	if d.timer != nil {
		d.timer.Stop()
	}
}

func (d *deadline) passed() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }
