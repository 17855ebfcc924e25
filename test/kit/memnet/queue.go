package memnet

import (
	"bytes"
	"time"
)

// queue has the data of one direction of a connection, from their Write to their Read.
//
// Invariant: the last bytes of data belong to the packets in delayed, in that order. The others
// have arrived.
type queue struct {
	data    bytes.Buffer
	delayed []packet
	// delayedBytes is the size of all delayed packets.
	delayedBytes int
	// heldUntil is when the sender repeats data that were dropped. Nothing arrives before that.
	heldUntil time.Time
	// ended is set when the sender has ended. The reader learns that at endsAt, after all data.
	ended  bool
	endsAt time.Time
}

// packet is the data of one write.
type packet struct {
	size    int
	arrival time.Time
}

// isDue reports whether a time of arrival has come. The zero time always has.
func isDue(arrival time.Time) bool { return arrival.IsZero() || !time.Now().Before(arrival) }

func (q *queue) size() int { return q.data.Len() }

// write adds data. They never overtake earlier ones.
func (q *queue) write(b []byte, arrival time.Time) {
	q.data.Write(b)
	if len(q.delayed) > 0 || !isDue(arrival) {
		q.delayed = append(q.delayed, packet{len(b), arrival})
		q.delayedBytes += len(b)
	}
}

func (q *queue) end(arrival time.Time) {
	if !q.ended {
		q.ended = true
		q.endsAt = arrival
	}
}

// available returns how many bytes have arrived and were not read.
func (q *queue) available() int {
	if !isDue(q.heldUntil) {
		return 0
	}
	for len(q.delayed) > 0 && isDue(q.delayed[0].arrival) {
		q.delayedBytes -= q.delayed[0].size
		q.delayed = q.delayed[1:]
	}
	return q.data.Len() - q.delayedBytes
}

func (q *queue) read(b []byte) int {
	return copy(b, q.data.Next(min(len(b), q.available())))
}

// endArrived reports whether the reader can know that the sender has ended.
func (q *queue) endArrived() bool {
	return q.ended && q.available() == q.size() && isDue(q.endsAt)
}

// next returns when the next packet or the end arrives, or the zero time if none is under way.
func (q *queue) next() time.Time {
	if !isDue(q.heldUntil) {
		return q.heldUntil
	}
	if len(q.delayed) > 0 {
		return q.delayed[0].arrival
	}
	return q.endsAt
}
