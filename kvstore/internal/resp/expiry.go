package resp

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func askExpire(q *request, args [][]byte) error   { return q.expire(args, time.Second, false) }
func askPExpire(q *request, args [][]byte) error  { return q.expire(args, time.Millisecond, false) }
func askExpireAt(q *request, args [][]byte) error { return q.expire(args, time.Second, true) }
func askPExpireAt(q *request, args [][]byte) error {
	return q.expire(args, time.Millisecond, true)
}

// expire sets when a key expires. If that time has passed, it deletes the key.
func (q *request) expire(args [][]byte, unit time.Duration, absolute bool) error {
	ttl, err := q.expiry(args[2], unit, absolute)
	if err != nil {
		return err
	}
	if q.only, err = parseExpireOptions(args[3:]); err != nil {
		return err
	}
	if ttl <= 0 {
		return q.one(api.Command{Op: api.OpDelete, Key: args[1], Report: true}, tellFound)
	}
	return q.one(api.Command{Op: api.OpExpire, Key: args[1], TTL: ttl}, tellFound)
}

// expireOptions are the conditions of EXPIRE and its variants.
type expireOptions struct{ nx, xx, gt, lt bool }

func parseExpireOptions(args [][]byte) (o expireOptions, err error) {
	for _, option := range args {
		switch {
		case is(option, "NX"):
			o.nx = true
		case is(option, "XX"):
			o.xx = true
		case is(option, "GT"):
			o.gt = true
		case is(option, "LT"):
			o.lt = true
		default:
			return o, refusal("ERR Unsupported option " + string(option))
		}
	}
	if o.nx && (o.xx || o.gt || o.lt) {
		return o, refusal("ERR NX and XX, GT or LT options at the same time are not compatible")
	}
	if o.gt && o.lt {
		return o, refusal("ERR GT and LT options at the same time are not compatible")
	}
	return o, nil
}

// forbid reports whether a key in this state must not get the time to live. A ttl of 0
// stands for a time that has passed.
func (o expireOptions) forbid(now api.Result, ttl int64) bool {
	expires := now.TTL != 0
	return !now.Found || o.nx && expires || o.xx && !expires || o.gt && (!expires || ttl <= now.TTL) || o.lt && expires && ttl >= now.TTL
}

// askPersist reads the key before it removes the expiry, because the answer depends
// on whether there was one.
func askPersist(q *request, args [][]byte) error {
	q.add(api.Command{Op: api.OpGet, Key: args[1]})
	return q.one(api.Command{Op: api.OpExpire, Key: args[1]}, tellPersisted)
}

// askGetEX implements GETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST].
func askGetEX(q *request, args [][]byte) error {
	q.add(api.Command{Op: api.OpGet, Key: args[1]})
	q.answer = replyValue
	if len(args) == 2 {
		return nil
	}
	if len(args) == 3 && is(args[2], "PERSIST") {
		q.add(api.Command{Op: api.OpExpire, Key: args[1]})
		return nil
	}
	unit, absolute, ok := expiryOption(args[2])
	if !ok || len(args) != 4 {
		return errSyntax
	}
	ttl, err := q.positiveExpiry(args[3], unit, absolute)
	switch {
	case err != nil:
		return err
	case ttl <= 0:
		q.add(api.Command{Op: api.OpDelete, Key: args[1]})
	default:
		q.add(api.Command{Op: api.OpExpire, Key: args[1], TTL: ttl})
	}
	return nil
}

func askTTL(q *request, args [][]byte) error {
	return q.one(api.Command{Op: api.OpGet, Key: args[1]}, tellTTL)
}

func askPTTL(q *request, args [][]byte) error {
	return q.one(api.Command{Op: api.OpGet, Key: args[1]}, tellPTTL)
}

func tellPersisted(dst []byte, results []api.Result) []byte {
	if results[0].TTL == 0 {
		return appendNumber(dst, 0)
	}
	return appendNumber(dst, 1)
}

func tellTTL(dst []byte, results []api.Result) []byte {
	return appendNumber(dst, timeLeft(results[0], time.Second))
}

func tellPTTL(dst []byte, results []api.Result) []byte {
	return appendNumber(dst, timeLeft(results[0], time.Millisecond))
}

// timeLeft returns the answer to TTL: -2 if the key does not exist, and -1 if it
// never expires.
func timeLeft(r api.Result, unit time.Duration) int64 {
	switch perUnit := unit.Milliseconds(); {
	case !r.Found:
		return -2
	case r.TTL == 0:
		return -1
	default:
		return (r.TTL + perUnit/2) / perUnit
	}
}
