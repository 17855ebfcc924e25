package command

import (
	"bytes"
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands for expiry, and converts between two kinds of time. Clients state and get
// dates: Unix times in milliseconds. A stored value has its expiry on the cluster's clock, which does
// not jump when the time of day is changed. A date is the clock plus [Time.DayOffset].

// unit is how a command states a time. millis is the length of one unit: 1000 for seconds. absolute is
// set for a Unix time, as in EXPIREAT, and not for a time from now, as in EXPIRE.
type unit struct {
	millis   int64
	absolute bool
}

var (
	inSeconds = unit{millis: 1000}
	inMillis  = unit{millis: 1}
	atSeconds = unit{millis: 1000, absolute: true}
	atMillis  = unit{millis: 1, absolute: true}

	units = map[string]*unit{"ex": &inSeconds, "px": &inMillis, "exat": &atSeconds, "pxat": &atMillis}
)

// dateOf converts a time on the cluster's clock to Unix time in milliseconds.
func (tx *Tx) dateOf(clock uint64) int64 { return int64(clock) + tx.dayOffset }

// dayOffsetOf returns the difference between Unix time and the cluster's clock, as the primary of a
// key measures it. Each node measures its own, and they differ slightly. If a transaction on another
// node used its own for PEXPIREAT, a later PEXPIRETIME on the key's primary would be some milliseconds
// off.
func (tx *Tx) dayOffsetOf(key []byte) int64 {
	if tx.outer != nil {
		return tx.outer.dayOffsetOf(key)
	}
	if remote := tx.remotes()[string(key)]; remote != nil && remote.DayOffset != nil {
		return *remote.DayOffset
	}
	return tx.now.DayOffset
}

// expiryFor returns the expiry for a copy of a key, as in "COPY from to". expires is that of the
// original. The primaries of the two keys may convert the cluster's clock to Unix time slightly
// differently: see [Tx.dayOffsetOf]. The result makes up for that, so that PEXPIRETIME reports the same
// for both keys. It is never in the past.
func (tx *Tx) expiryFor(to, from []byte, expires uint64) uint64 {
	if expires == 0 {
		return 0
	}
	shifted := int64(expires) + tx.dayOffsetOf(from) - tx.dayOffsetOf(to)
	return max(uint64(shifted), tx.now.Clock+1)
}

// origin returns the Unix time in milliseconds from which a time in this unit counts: 0 for an
// absolute one, and otherwise now.
func (tx *Tx) origin(u unit) int64 {
	if u.absolute {
		return 0
	}
	return tx.dateOf(tx.now.Clock)
}

// expiryAfter returns the time on the cluster's clock that is ttl milliseconds from now, but at most
// [api.MaxTTL]. A ttl of 0 gives 0, which means that the value never expires.
func (tx *Tx) expiryAfter(ttl int64) uint64 {
	if ttl == 0 {
		return 0
	}
	return tx.now.Clock + uint64(min(ttl, api.MaxTTL))
}

// millisUntil returns the milliseconds from now until a Unix time in milliseconds, or 0 if that has
// passed.
func (tx *Tx) millisUntil(date int64) int64 {
	now := tx.dateOf(tx.now.Clock)
	return max(date, now) - now
}

func errExpire(name []byte) error {
	return reject("invalid expire time in '%s' command", bytes.ToLower(name))
}

// date parses an argument that states a time in the unit u, and returns it as Unix time in
// milliseconds. name is that of the command, for the error.
func (tx *Tx) date(name, arg []byte, u unit) (int64, error) {
	n, err := Integer(arg)
	if n > (math.MaxInt64-tx.origin(u))/u.millis || n < math.MinInt64/u.millis {
		return 0, errExpire(name)
	}
	return tx.origin(u) + n*u.millis, err
}

// positiveDate is like [Tx.date], but rejects an argument of 0 or less, as SET with EX does.
func (tx *Tx) positiveDate(name, arg []byte, u unit) (int64, error) {
	date, err := tx.date(name, arg, u)
	if err == nil && date <= tx.origin(u) {
		return 0, errExpire(name)
	}
	return date, err
}

// putUntil gives a key a value that expires at a Unix time in milliseconds. If that has passed, it
// deletes the key.
func (tx *Tx) putUntil(key, value []byte, date int64) {
	if ttl := tx.millisUntil(date); ttl > 0 {
		tx.Put(key, value, tx.expiryAfter(ttl))
	} else {
		tx.Delete(key)
	}
}

// expire implements EXPIRE key time [NX | XX | GT | LT] and its variants.
func expire(u unit) func(*Tx, args) (reply, error) {
	return func(tx *Tx, a args) (reply, error) {
		condition, err := parseExpireCondition(a[3:])
		if err != nil {
			return reply{}, err
		}
		date, err := tx.date(a[0], a[2], u)
		if err != nil {
			return reply{}, err
		}
		item := tx.Metadata(a[1])
		if !item.Found || !condition.allows(item.Expires != 0, tx.dateOf(item.Expires), date) {
			return message.Flag(false), nil
		}
		if ttl := tx.millisUntil(date); ttl > 0 {
			tx.Edit(a[1], tx.Get(a[1]).Data, tx.expiryAfter(ttl))
		} else {
			tx.Delete(a[1])
		}
		return message.Flag(true), nil
	}
}

// expireCondition has the options of EXPIRE.
type expireCondition struct{ nx, xx, gt, lt bool }

func parseExpireCondition(options args) (c expireCondition, err error) {
	for _, option := range options {
		switch {
		case Is(option, "NX"):
			c.nx = true
		case Is(option, "XX"):
			c.xx = true
		case Is(option, "GT"):
			c.gt = true
		case Is(option, "LT"):
			c.lt = true
		default:
			return c, reject("Unsupported option %.128s", option)
		}
	}
	if c.nx && (c.xx || c.gt || c.lt) {
		return c, reject("NX and XX, GT or LT options at the same time are not compatible")
	}
	if c.gt && c.lt {
		return c, reject("GT and LT options at the same time are not compatible")
	}
	return c, nil
}

// allows reports whether the options of EXPIRE let a key's expiry change from current to next. expires
// is false if the key has no expiry, which counts as later than any time.
func (c expireCondition) allows(expires bool, current, next int64) bool {
	switch {
	case !expires:
		return !c.xx && !c.gt
	case c.gt:
		return next > current
	case c.lt:
		return next < current
	default:
		return !c.nx
	}
}

func persist(tx *Tx, a args) (reply, error) {
	expires := tx.Metadata(a[1]).Expires != 0
	if expires {
		tx.Edit(a[1], tx.Get(a[1]).Data, 0)
	}
	return message.Flag(expires), nil
}

// tellExpiry implements TTL and its variants: -2 if the key is absent, and -1 if it never expires.
func tellExpiry(u unit) func(*Tx, args) (reply, error) {
	return func(tx *Tx, a args) (reply, error) {
		item := tx.Metadata(a[1])
		switch {
		case !item.Found:
			return message.Number(-2), nil
		case item.Expires == 0:
			return message.Number(-1), nil
		case u.absolute && tx.host.OnFollowers: // the primary's date may differ slightly: see [Tx.dayOffsetOf]
			tx.fail(ErrNeedsPrimary)
			return reply{}, nil
		default:
			millis := tx.dateOf(item.Expires) - tx.origin(u)
			rounded := (millis + u.millis/2) / u.millis
			return message.Number(rounded), nil
		}
	}
}

// Now returns the Unix time in milliseconds.
func (tx *Tx) Now() int64 { return tx.dateOf(tx.now.Clock) }
