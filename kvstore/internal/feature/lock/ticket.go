package lock

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Ticket is a waiter's position in the queue of a lock. The primary issues it when the waiter first
// arrives, from its epoch and a rising number. Queues are sorted by ticket, and are lost in a
// failover. The waiter then presents its ticket to the new primary, whose own tickets have a higher
// epoch. For example, the ticket 7-900 from the old primary is ahead of 8-100 from the new one. The
// zero value is no ticket.
type Ticket struct{ Epoch, Number uint64 }

// ParseTicket is the inverse of [Ticket.String].
func ParseTicket(text string) (t Ticket, ok bool) {
	before, after, _ := strings.Cut(text, "-")
	epoch, errEpoch := strconv.ParseUint(before, 10, 64)
	number, errNumber := strconv.ParseUint(after, 10, 64)
	ok = errEpoch == nil && errNumber == nil && number != 0
	return Ticket{Epoch: epoch, Number: number}, ok
}

// String returns the ticket as clients see it.
func (t Ticket) String() string { return fmt.Sprintf("%d-%d", t.Epoch, t.Number) }

func (t Ticket) isZero() bool { return t == Ticket{} }

// compare returns a negative number if t is ahead of other, and a positive one if it is behind.
func (t Ticket) compare(other Ticket) int {
	return cmp.Or(cmp.Compare(t.Epoch, other.Epoch), cmp.Compare(t.Number, other.Number))
}
