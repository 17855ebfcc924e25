package lock

import (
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
	return Ticket{epoch, number}, errEpoch == nil && errNumber == nil && number != 0
}

func (t Ticket) String() string { return fmt.Sprintf("%d-%d", t.Epoch, t.Number) }
