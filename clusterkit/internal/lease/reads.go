package lease

import (
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// ReadLease lets a node answer reads from its in-sync copies until its clock reaches a time. It
// comes with each renewal, and counts only with a map that is as new as the leader's was then. So a
// node that gets no new maps stops answering, even if it can still renew its session.
type ReadLease struct {
	MapVersion uint64
	Until      time.Duration
}

// readLeaseDuration is how long a read lease lasts. It is shorter than a lease, so that a copy which
// cannot confirm its departure holds writes up for less than one, with all margins.
func readLeaseDuration(lease time.Duration) time.Duration { return lease * 3 / 4 }

// readLease returns the read lease in the answer to a renewal that was sent at asked.
func (r RenewResponse) readLease(asked time.Duration) ReadLease {
	return ReadLease{MapVersion: r.LeaderVersion, Until: asked + readLeaseDuration(r.Lease)}
}

// CoversReadsIn reports whether the copies that are in sync in the map may answer reads. It is
// false for a nil map.
func (l Lease) CoversReadsIn(m *topology.Map, now time.Duration) bool {
	return l.HoldsIn(m, now) && m.Version >= l.Read.MapVersion && now < l.Read.Until
}

// CoversReadsIn is [Lease.CoversReadsIn] for the lease of this node, at this moment.
func (s *Client) CoversReadsIn(m *topology.Map) bool {
	l := s.Lease.Load()
	return l != nil && l.CoversReadsIn(m, s.Clock.Now())
}

// Departures tells the leader when the departures of the map have ended, although their nodes
// have not confirmed them: see [topology.Departure]. It has no clock and no I/O.
//
// Once the leader has a map, it grants no read lease for an earlier one, and neither does a later
// leader. So these leases have all expired after Wait.
type Departures struct {
	Wait time.Duration
	// sightings has the maps that had departures, the oldest first.
	sightings []sighting
}

// sighting says when the leader first saw a version of the map.
type sighting struct {
	mapVersion uint64
	at         time.Duration
}

// NewDepartures returns the state for a new leader of the cluster.
func NewDepartures(config topology.Config) *Departures {
	return &Departures{Wait: SessionTimeout(readLeaseDuration(config.LeaseDuration))}
}

// Due returns the command that ends the departures whose time is over, and whether there are any.
// The leader's map is read before its clock.
func (d *Departures) Due(m *topology.Map, now time.Duration) (state.ConfirmDepartures, bool) {
	if all := (state.ConfirmDepartures{MapVersion: m.Version}); !all.Changes(m) {
		d.sightings = nil
		return state.ConfirmDepartures{}, false
	}
	if n := len(d.sightings); n == 0 || d.sightings[n-1].mapVersion < m.Version {
		d.sightings = append(d.sightings, sighting{mapVersion: m.Version, at: now})
	}
	var expired state.ConfirmDepartures
	for len(d.sightings) > 0 && now >= d.sightings[0].at+d.Wait {
		expired.MapVersion = d.sightings[0].mapVersion
		d.sightings = d.sightings[1:]
	}
	return expired, expired.Changes(m)
}

// NextCheck returns the time until the leader has to call Due again, and false if only a new map
// makes that necessary.
func (d *Departures) NextCheck(now time.Duration) (time.Duration, bool) {
	if len(d.sightings) == 0 {
		return 0, false
	}
	return d.sightings[0].at + d.Wait - now, true
}
