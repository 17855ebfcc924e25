package command

import (
	"bytes"
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Commands compute with dates, in milliseconds since 1970. Items have times on the cluster's clock.

// unit is how a command states a time.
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

func (tx *Tx) dateOf(clock uint64) int64 { return int64(clock) + tx.dayOffset }

// dayOffsetOf returns the [Time.DayOffset] of a key's primary. Each node measures its own, so a date
// that another one converted would come back some milliseconds off.
func (tx *Tx) dayOffsetOf(key []byte) int64 {
	if tx.outer != nil {
		return tx.outer.dayOffsetOf(key)
	}
	if remote := tx.remote[string(key)]; remote != nil && remote.DayOffset != nil {
		return *remote.DayOffset
	}
	return tx.now.DayOffset
}

// expiryFor returns the expiry at which one key has the same date as another with this expiry.
func (tx *Tx) expiryFor(to, from []byte, expires uint64) uint64 {
	if expires == 0 {
		return 0
	}
	shifted := int64(expires) + tx.dayOffsetOf(from) - tx.dayOffsetOf(to)
	return max(uint64(shifted), tx.now.Clock+1)
}

// origin returns the date from which the unit counts.
func (tx *Tx) origin(u unit) int64 {
	if u.absolute {
		return 0
	}
	return tx.dateOf(tx.now.Clock)
}

// expiryAfter returns the expiry for a time to live, where 0 means none.
func (tx *Tx) expiryAfter(ttl int64) uint64 {
	if ttl == 0 {
		return 0
	}
	return tx.now.Clock + uint64(min(ttl, api.MaxTTL))
}

// millisUntil returns the milliseconds until a date, or 0 if it has passed.
func (tx *Tx) millisUntil(date int64) int64 {
	now := tx.dateOf(tx.now.Clock)
	return max(date, now) - now
}

func errExpire(name []byte) error {
	return refuse("invalid expire time in '%s' command", bytes.ToLower(name))
}

// date parses a time in the command with this name.
func (tx *Tx) date(name, arg []byte, u unit) (int64, error) {
	n, err := Integer(arg)
	if n > (math.MaxInt64-tx.origin(u))/u.millis || n < math.MinInt64/u.millis {
		return 0, errExpire(name)
	}
	return tx.origin(u) + n*u.millis, err
}

// positiveDate is like date, and refuses an argument that is not positive.
func (tx *Tx) positiveDate(name, arg []byte, u unit) (int64, error) {
	date, err := tx.date(name, arg, u)
	if err == nil && date <= tx.origin(u) {
		return 0, errExpire(name)
	}
	return date, err
}

// putUntil gives a key a value until a date, or deletes the key if that has passed.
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
			return c, refuse("Unsupported option %.128s", option)
		}
	}
	if c.nx && (c.xx || c.gt || c.lt) {
		return c, refuse("NX and XX, GT or LT options at the same time are not compatible")
	}
	if c.gt && c.lt {
		return c, refuse("GT and LT options at the same time are not compatible")
	}
	return c, nil
}

// allows reports whether a key may get a new date of expiry. Never is later than any date.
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
		default:
			millis := tx.dateOf(item.Expires) - tx.origin(u)
			rounded := (millis + u.millis/2) / u.millis
			return message.Number(rounded), nil
		}
	}
}

// Now implements [datatype.Tx].
func (tx *Tx) Now() int64 { return tx.dateOf(tx.now.Clock) }
