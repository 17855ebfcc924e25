package command

import (
	"bytes"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands that read or write whole strings, such as GET, SET and MSET.

// valueOf returns the reply with the value of a key. That is the nil reply if the key is absent or has
// no string.
func valueOf(item Item) reply {
	if !item.Found || item.Type != valuetype.String {
		return reply{}
	}
	return message.Value(item.Data)
}

func get(tx *Tx, a args) (reply, error) {
	item, err := tx.GetString(a[1])
	return valueOf(item), err
}

func mget(tx *Tx, a args) (reply, error) {
	values := tx.Items(len(a) - 1)
	for i, key := range a[1:] {
		values[i] = valueOf(tx.Get(key))
	}
	return message.List(values...), nil
}

func getDel(tx *Tx, a args) (reply, error) {
	item, err := tx.GetString(a[1])
	if err != nil {
		return reply{}, err
	}
	if item.Found {
		tx.Delete(a[1])
	}
	return valueOf(item), nil
}

func getSet(tx *Tx, a args) (reply, error) {
	item, err := tx.GetString(a[1])
	if err != nil {
		return reply{}, err
	}
	tx.Put(a[1], a[2], 0)
	return valueOf(item), nil
}

// getEx implements GETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST].
func getEx(tx *Tx, a args) (reply, error) {
	o, err := parseOptions(a[2:], "PERSIST")
	if err != nil || o.nx || o.xx || o.get {
		return reply{}, ErrSyntax
	}
	item, err := tx.GetString(a[1])
	if err != nil {
		return reply{}, err
	}
	if !item.Found {
		return reply{}, nil
	}
	switch {
	case o.time != nil:
		date, err := tx.positiveDate(a[0], o.time, o.unit)
		if err != nil {
			return reply{}, err
		}
		tx.putUntil(a[1], item.Data, date)
	case o.untimed && item.Expires != 0:
		tx.Edit(a[1], item.Data, 0)
	}
	return valueOf(item), nil
}

// set implements SET key value [NX | XX] [GET] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL].
func set(tx *Tx, a args) (reply, error) {
	key := a[1]
	value := a[2]
	o, err := parseOptions(a[3:], "KEEPTTL")
	if err != nil {
		return reply{}, err
	}
	var date int64
	if o.time != nil {
		date, err = tx.positiveDate(a[0], o.time, o.unit)
		if err != nil {
			return reply{}, err
		}
	}

	// A plain SET reads nothing.
	var before Item
	if o.get {
		before, err = tx.GetString(key)
		if err != nil {
			return reply{}, err
		}
	} else if o.nx || o.xx || o.untimed {
		before = tx.Metadata(key)
	}
	if o.nx && before.Found || o.xx && !before.Found {
		if o.get {
			return valueOf(before), nil
		}
		return reply{}, nil
	}

	switch {
	case o.time != nil:
		tx.putUntil(key, value, date)
	case o.untimed:
		tx.Put(key, value, before.Expires)
	default:
		tx.Put(key, value, 0)
	}
	if o.get {
		return valueOf(before), nil
	}
	return message.OK, nil
}

// options are those of SET and GETEX.
type options struct {
	nx, xx, get bool
	// untimed is set by the option that cannot be combined with a time: KEEPTTL for SET, and PERSIST
	// for GETEX.
	untimed bool
	time    []byte
	unit    unit
}

// takesTime reports whether an option with a time in this unit, such as EX, may follow those parsed so
// far. As in Redis, "EX 1 EX 2" is valid and the last one counts, but "EX 1 PX 2" is not.
func (o *options) takesTime(u unit) bool { return !o.untimed && (o.time == nil || u == o.unit) }

// parseOptions parses the options of SET or GETEX. untimed is the command's option that cannot be
// combined with a time: "KEEPTTL" or "PERSIST".
func parseOptions(a args, untimed string) (o options, err error) {
	for ; len(a) > 0; a = a[1:] {
		u := Find(units, a[0])
		switch {
		case u != nil && len(a) > 1 && o.takesTime(*u):
			a = a[1:]
			o.time = append([]byte{}, a[0]...) // nil would mean "no time", also for an empty argument
			o.unit = *u
		case Is(a[0], "NX") && !o.xx:
			o.nx = true
		case Is(a[0], "XX") && !o.nx:
			o.xx = true
		case Is(a[0], "GET"):
			o.get = true
		case Is(a[0], untimed) && o.time == nil:
			o.untimed = true
		case isSetCondition(a[0]):
			return o, errSetCondition
		default:
			return o, ErrSyntax
		}
	}
	return o, nil
}

var errSetCondition = reject("syntax error: SET has no IFEQ, IFNE, IFDEQ or IFDNE on this server: use WATCH or a script")

// isSetCondition reports whether an option of SET is a comparison such as IFEQ. Recent versions of
// Redis and Valkey have these, and this server does not.
func isSetCondition(option []byte) bool {
	return Is(option, "IFEQ") || Is(option, "IFNE") || Is(option, "IFDEQ") || Is(option, "IFDNE")
}

func setEx(u unit) func(*Tx, args) (reply, error) {
	return func(tx *Tx, a args) (reply, error) {
		date, err := tx.positiveDate(a[0], a[2], u)
		if err != nil {
			return reply{}, err
		}
		tx.putUntil(a[1], a[3], date)
		return message.OK, nil
	}
}

// checkPairs returns an error if the last key of an MSET or MSETNX has no value.
func checkPairs(a args) error {
	if len(a)%2 == 0 {
		return ErrArity(string(bytes.ToLower(a[0])))
	}
	return nil
}

func mset(tx *Tx, a args) (reply, error) {
	if err := checkPairs(a); err != nil {
		return reply{}, err
	}
	for i := 1; i < len(a); i += 2 {
		tx.Put(a[i], a[i+1], 0)
	}
	return message.OK, nil
}

func msetNX(tx *Tx, a args) (reply, error) {
	if err := checkPairs(a); err != nil {
		return reply{}, err
	}
	for i := 1; i < len(a); i += 2 {
		if tx.Metadata(a[i]).Found {
			return message.Flag(false), nil
		}
	}
	_, err := mset(tx, a)
	return message.Flag(true), err
}

// String returns the string of a key, or an error if the key has a
// collection.
func (tx *Tx) String(key []byte) (value []byte, found bool, err error) {
	item, err := tx.GetString(key)
	return item.Data, item.Found, err
}

// SaveString stores a string for a key that the command has read, and
// keeps the expiry.
func (tx *Tx) SaveString(key, value []byte) { tx.Edit(key, value, tx.Metadata(key).Expires) }
