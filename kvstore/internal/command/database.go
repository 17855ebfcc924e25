package command

import (
	"bytes"
	"math"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands that involve more than one database. A request begins in the one that
// [message.Request.Database] names. A key has the same partition in all databases, so MOVE never needs
// another node.

// Select is the internal form of SELECT. It takes the number of a database, in which the following
// commands of the same request then run. A MULTI needs it if it contains a SELECT, or has watched keys
// in other databases.
const Select = "db.select"

// SelectArgs returns the command [Select] for a database.
func SelectArgs(database int) message.Args {
	return message.Args{[]byte(Select), strconv.AppendInt(nil, int64(database), 10)}
}

var errSameKey = reject("source and destination objects are the same")

// Database parses the number of a database. Its errors are those of Redis.
func Database(arg []byte) (int, error) {
	n, err := Integer(arg)
	switch {
	case err != nil:
		return 0, err
	case n != int64(int32(n)):
		return 0, reject("value is out of range, value must between %d and %d", math.MinInt32, math.MaxInt32)
	case n < 0 || n >= api.Databases:
		return 0, reject("DB index is out of range")
	default:
		return int(n), nil
	}
}

// Target returns the database that a command names in its arguments, and the key that it uses there.
// For example, "MOVE k 3" gives 3 and k. [Select] names a database but no key. ok is false if the
// command names no database, or an invalid one.
func (s *Spec) Target(args message.Args) (database int, key []byte, ok bool) {
	var err error
	switch s.Name {
	case Select:
		database, err = Database(args[1])
	case "move":
		key = args[1]
		database, err = Database(args[2])
	case "copy":
		key = args[2]
		database, _, err = copyOptions(args)
	default:
		return 0, nil, false
	}
	return database, key, err == nil && database >= 0
}

// addDatabase notes whether a command names a database other than 0, and checks that it may run in the
// database in which the request begins. The client needs permission for that one unless the first command
// is a [Select], which leaves it unused. [Spec.Allow] checks the databases that commands name.
func (r *Request) addDatabase(spec *Spec, args message.Args, first bool, permissions Permissions) error {
	if target, _, ok := spec.Target(args); ok && target != 0 {
		r.OtherDatabases = true
	}
	switch {
	case spec.Op == OpCall && r.Database != 0:
		return reject("db: objects are only in database 0")
	case first && permissions != nil && spec.Name != Select:
		return permissions.CheckDatabase(r.Database)
	default:
		return nil
	}
}

func selectDatabase(tx *Tx, a args) (reply, error) {
	database, err := Database(a[1])
	if err != nil {
		return reply{}, err
	}
	tx.space = SpaceOf(database)
	return message.OK, nil
}

// duplicate copies the value and the expiry of the key from to the key to, in the database with this
// key space. It is the common part of COPY, MOVE and RENAME. It does nothing and returns false if from
// is absent, if both are the same key, or if to exists and replace is not set.
func (tx *Tx) duplicate(from []byte, space byte, to []byte, replace bool) bool {
	if !tx.Metadata(from).Found {
		return false
	}
	if space == tx.space && bytes.Equal(from, to) {
		return false
	}
	if !replace && tx.read(tx.entry(space, to), false).Found {
		return false
	}
	item := tx.Get(from)
	target := tx.entry(space, to)
	expires := tx.expiryFor(to, from, item.Expires)
	if item.Type.IsCollection() {
		tx.copyCollection(from, item.Type, target, expires)
	} else {
		tx.put(target, item.Type, item.Data, expires)
	}
	return true
}

// moveKey implements MOVE key db.
func moveKey(tx *Tx, a args) (reply, error) {
	database, err := Database(a[2])
	if err != nil {
		return reply{}, err
	}
	if SpaceOf(database) == tx.space {
		return reply{}, errSameKey
	}
	moved := tx.duplicate(a[1], SpaceOf(database), a[1], false)
	if moved {
		tx.Delete(a[1])
	}
	return message.Flag(moved), nil
}

// copyKey implements COPY source destination [DB db] [REPLACE].
func copyKey(tx *Tx, a args) (reply, error) {
	database, replace, err := copyOptions(a)
	if err != nil {
		return reply{}, err
	}
	space := tx.space
	if database >= 0 {
		space = SpaceOf(database)
	}
	if space == tx.space && bytes.Equal(a[1], a[2]) {
		return reply{}, errSameKey
	}
	copied := tx.duplicate(a[1], space, a[2], replace)
	return message.Flag(copied), nil
}

// copyOptions parses the options of COPY. The database is -1 if they name none.
func copyOptions(a args) (database int, replace bool, err error) {
	database = -1
	for rest := a[3:]; len(rest) > 0 && err == nil; rest = rest[1:] {
		switch {
		case Is(rest[0], "REPLACE"):
			replace = true
		case Is(rest[0], "DB") && len(rest) > 1:
			rest = rest[1:]
			database, err = Database(rest[0])
		default:
			err = ErrSyntax
		}
	}
	return database, replace, err
}
