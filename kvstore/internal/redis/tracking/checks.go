package tracking

import (
	"time"
)

// startChecks starts the periodic checks unless they run. The caller holds the lock.
func (t *Tracker) startChecks() {
	if t.checking {
		return
	}
	t.checking = true
	t.background.Go(t.runChecks)
}

// runChecks checks periodically, until nothing is left to check or the tracker is closed.
func (t *Tracker) runChecks() {
	ticker := time.NewTicker(checkEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-t.running.Done():
			return
		}
		t.closeTails()
		if again := t.check(); !again {
			return
		}
	}
}

// closeTails closes the tails that are silent or unused, and invalidates their keys.
func (t *Tracker) closeTails() {
	for id, p := range t.followedParts() {
		if !t.abandonIfUseless(p, p.tail.Current()) {
			continue
		}
		// The partition stays until its tail is closed, because it may have only one at a time.
		p.tail.Close()
		t.mu.Lock()
		delete(t.parts, id)
		t.mu.Unlock()
	}
}

// followedParts returns the partitions that have a working tail now.
func (t *Tracker) followedParts() map[int]*part {
	t.mu.Lock()
	defer t.mu.Unlock()
	followed := map[int]*part{}
	for id, p := range t.parts {
		if p.followed() {
			followed[id] = p
		}
	}
	return followed
}

// abandonIfUseless invalidates the keys of a partition if its tail is silent or unused, and reports
// whether it did. current is the result of [Tail.Current].
func (t *Tracker) abandonIfUseless(p *part, current time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(p.reads) > 0 || !t.prefixes.empty() {
		p.needed = time.Now()
	}
	silent := time.Since(current) >= maxSilence
	unused := time.Since(p.needed) >= keepIdle
	if !silent && !unused {
		return false
	}

	p.lost = true
	for c := range t.clients {
		c.gap = c.options.Broadcast
	}
	for key := range p.reads {
		for p.reads[key] != nil {
			p.reads[key].client.invalidate(key)
		}
	}
	return true
}

// check looks after all clients, and reports whether another check is needed.
func (t *Tracker) check() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := true
	if !t.prefixes.empty() {
		_, all = t.followAll()
	}
	for c := range t.clients {
		c.check(all)
	}
	t.checking = len(t.parts) > 0 || !t.prefixes.empty() || t.queued > 0
	return t.checking
}

// check looks after a client. allFollowed says whether the tracker follows all partitions. The caller
// holds the lock.
func (c *Client) check(allFollowed bool) {
	c.checkRights()
	if c.options.Broadcast && (c.gap || !allFollowed) {
		c.gap = !allFollowed
		c.began = nil
		c.flush()
	}
	if c.waiting.Load() && time.Since(c.queuedSince) >= maxDelay {
		c.conn.Close()
	}
}
