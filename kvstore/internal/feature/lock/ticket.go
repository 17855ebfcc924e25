package lock

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Ticket orders the waiters of a lock. A later primary has a higher epoch, so a waiter that
// presents its ticket there is ahead of all new ones. The zero value is no ticket.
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
