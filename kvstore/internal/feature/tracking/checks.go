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
	t.running.Go(func() {
		ticker := time.NewTicker(checkEvery)
		defer ticker.Stop()
		for again := true; again; {
			select {
			case <-ticker.C:
				t.closeTails()
				again = t.check()
			case <-t.open.Done():
				return
			}
		}
	})
}

// closeTails closes the tails that are silent or unused, and invalidates their keys.
func (t *Tracker) closeTails() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, p := range t.parts {
		if p.tail == nil {
			continue
		}
		t.mu.Unlock()
		current := p.tail.Current()
		t.mu.Lock()
		if len(p.reads) > 0 || !t.prefixes.empty() {
			p.needed = time.Now()
		}
		if time.Since(current) < maxSilence && time.Since(p.needed) < keepIdle {
			continue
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
		t.mu.Unlock()
		p.tail.Close()
		t.mu.Lock()
		delete(t.parts, id)
	}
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
