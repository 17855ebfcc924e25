package client

import (
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// recentAnswer is the time after an answer in which a node is assumed to be responsive.
const recentAnswer = 3 * time.Second

// outsideRing is the place of an address that need not be an endpoint. Its failure does not move the ring.
const outsideRing = math.MaxUint64

// endpoints is the ring of node addresses. All operations start at the current one.
// It is safe for concurrent use.
type endpoints struct {
	addrs   []string
	current atomic.Uint64
	// heard is the time of the last answer from each address. It is nil if the last
	// request to the address failed, or if there was none.
	heard []atomic.Pointer[time.Time]
}

func newEndpoints(addrs []string) *endpoints {
	return &endpoints{addrs: slices.Clone(addrs), heard: make([]atomic.Pointer[time.Time], len(addrs))}
}

// pick returns the address to use and its place in the ring.
func (e *endpoints) pick() (place uint64, addr string) {
	place = e.current.Load()
	return place, e.addrs[e.index(place)]
}

// failed switches to the next node, unless another operation already has.
func (e *endpoints) failed(place uint64) {
	e.current.CompareAndSwap(place, place+1)
}

// answered records that the node at place has just answered. silent records that it
// has not.
func (e *endpoints) answered(place uint64) {
	now := time.Now()
	e.heard[e.index(place)].Store(&now)
}

func (e *endpoints) silent(place uint64) { e.heard[e.index(place)].Store(nil) }

func (e *endpoints) answeredRecently(place uint64) bool {
	t := e.heard[e.index(place)].Load()
	return t != nil && time.Since(*t) < recentAnswer
}

func (e *endpoints) index(place uint64) int { return int(place % uint64(len(e.addrs))) }

func (e *endpoints) size() int { return len(e.addrs) }
