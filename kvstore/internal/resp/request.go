package resp

import (
	"bytes"
	"math"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// request is the translation of a Redis command to commands of the store.
type request struct {
	name     string
	clock    clock
	commands []api.Command
	// answer formats the results for the client. unmet formats the answer if the
	// command's condition is not met, and is nil if there is no condition.
	answer func(dst []byte, results []api.Result) []byte
	unmet  func(dst []byte) []byte
	// only has the options of EXPIRE. The store cannot check them, so the command must be
	// left out unless they allow it.
	only expireOptions
}

// reset empties the request and sets its name.
func (q *request) reset(name string) {
	clear(q.commands)
	*q = request{name: name, commands: q.commands[:0]}
}

func (q *request) add(c api.Command) { q.commands = append(q.commands, c) }

// one sets the request to a single command.
func (q *request) one(c api.Command, answer func([]byte, []api.Result) []byte) error {
	q.add(c)
	q.answer = answer
	return nil
}

// each adds the command c for each key.
func (q *request) each(keys [][]byte, c api.Command, answer func([]byte, []api.Result) []byte) error {
	for _, key := range keys {
		c.Key = key
		q.add(c)
	}
	q.answer = answer
	return nil
}

// sameSlot returns an error if the keys are in more than one slot. The store only
// requires that they are in one partition, but whether they are depends on the
// number of partitions.
func (q *request) sameSlot() error {
	for i := 1; i < len(q.commands); i++ {
		if slotOf(q.commands[i].Key) != slotOf(q.commands[0].Key) {
			return errCrossSlot
		}
	}
	return nil
}

func slotOf(key []byte) int { return clusterkit.Slot(string(key)) }

// integer parses a numeric argument. Like Redis, it refuses a plus sign and leading zeros.
func integer(arg []byte) (int64, error) {
	n, err := strconv.ParseInt(string(arg), 10, 64)
	if err != nil || arg[0] == '+' || len(arg) > 1 && bytes.TrimPrefix(arg, []byte("-"))[0] == '0' {
		return 0, errNotInteger
	}
	return n, nil
}

// expiry parses the time at which a value expires. The argument is a number of
// units from now, or since 1970 if absolute is set. The result is in milliseconds
// from now. It is 0 or negative if the time has passed.
func (q *request) expiry(arg []byte, unit time.Duration, absolute bool) (ttl int64, err error) {
	n, err := integer(arg)
	if err != nil {
		return 0, err
	}
	now, err := q.clock.unixMilli()
	if err != nil && absolute {
		return 0, err
	}
	perUnit := unit.Milliseconds()
	most := math.MaxInt64 / perUnit
	if !absolute {
		most = (math.MaxInt64 - now) / perUnit
	}
	if n > most || n < -most {
		return 0, errExpire(q.name)
	}
	if ttl = n * perUnit; absolute {
		ttl = max(ttl, 0) - now
	}
	return min(ttl, api.MaxTTL), nil // a hundred years
}

// positiveExpiry is like expiry, for SET and GETEX. These refuse an argument that is not
// positive.
func (q *request) positiveExpiry(arg []byte, unit time.Duration, absolute bool) (ttl int64, err error) {
	if n, err := integer(arg); err == nil && n <= 0 {
		return 0, errExpire(q.name)
	}
	return q.expiry(arg, unit, absolute)
}
