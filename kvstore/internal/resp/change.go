package resp

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// change is a command that the store does not have. It reads its keys and decides what to
// write. The store executes the writes only if none of the keys has changed meanwhile.
type change struct {
	keys [][]byte
	// decide returns the writes and the answer. now has the state of each key.
	decide func(now []api.Result) (writes []api.Command, answer []byte, err error)
}

// changeTries is how often a change is tried at least while others write the same keys.
const changeTries = 100

var errBusyKeys = refusal("TRYAGAIN other clients keep changing these keys")

// carryOutChange executes a change, and returns the results of its writes. The client may
// block.
func (c *client) carryOutChange(ch *change) (results []api.Result, err error) {
	for _, key := range ch.keys[1:] {
		if slotOf(key) != slotOf(ch.keys[0]) {
			return nil, errCrossSlot
		}
	}
	until := time.Now().Add(c.server.opts.Timeout / 2)
	for try := 0; try < changeTries || time.Now().Before(until); try++ {
		reads := make([]api.Command, len(ch.keys))
		for i, key := range ch.keys {
			reads[i] = api.Command{Op: api.OpGet, Key: key}
		}
		now, err := c.pipeline.Execute(c.server.ctx, api.Batch{Commands: reads}, !c.topology)
		if err != nil {
			return nil, refusal(c.wording(err, slotOf(ch.keys[0])))
		}
		writes, answer, err := ch.decide(now)
		if err != nil {
			return nil, err
		}
		if len(writes) > 0 {
			for i := range reads {
				reads[i] = unchanged(reads[i].Key, now[i])
			}
			results, err = c.pipeline.Execute(c.server.ctx, api.Batch{Commands: append(reads, writes...)}, !c.topology)
		}
		switch {
		case err == nil:
			c.out = append(c.out, answer...)
			return results[len(results)-len(writes):], nil
		case !errors.Is(err, api.ErrConditionFailed):
			return nil, refusal(c.wording(err, slotOf(ch.keys[0])))
		}
	}
	return nil, errBusyKeys
}

// unchanged returns a command that fails if the key was written since the result.
func unchanged(key []byte, since api.Result) api.Command {
	if !since.Found {
		return api.Command{Op: api.OpGet, Key: key, If: api.IfAbsent}
	}
	return api.Command{Op: api.OpGet, Key: key, If: api.IfVersion, Version: since.Version}
}

// rewrite returns a command that replaces the value of a key and keeps its expiry.
func rewrite(key, value []byte) []api.Command {
	return []api.Command{{Op: api.OpSet, Key: key, Value: value, KeepTTL: true}}
}

var errTooLong = refusal("ERR string exceeds maximum allowed size (" + strconv.Itoa(api.MaxValueBytes) + " bytes)")

// resized returns a copy of the value with at least n bytes.
func resized(value []byte, n int) []byte {
	return append(slices.Clone(value), make([]byte, max(0, n-len(value)))...)
}

func changeSetRange(args [][]byte, _ clock) (*change, error) {
	offset, err := integer(args[2])
	switch {
	case err != nil:
		return nil, err
	case offset < 0:
		return nil, refusal("ERR offset is out of range")
	case offset > api.MaxValueBytes-int64(len(args[3])):
		return nil, errTooLong
	}
	return &change{args[1:2], func(now []api.Result) ([]api.Command, []byte, error) {
		value := now[0].Value
		if len(args[3]) == 0 {
			return nil, appendNumber(nil, int64(len(value))), nil
		}
		value = resized(value, int(offset)+len(args[3]))
		copy(value[offset:], args[3])
		return rewrite(args[1], value), appendNumber(nil, int64(len(value))), nil
	}}, nil
}

func changeSetBit(args [][]byte, _ clock) (*change, error) {
	offset, err := integer(args[2])
	if err != nil || offset < 0 || offset/8 >= api.MaxValueBytes {
		return nil, errBitOffset
	}
	if bit := string(args[3]); bit != "0" && bit != "1" {
		return nil, refusal("ERR bit is not an integer or out of range")
	}
	return &change{args[1:2], func(now []api.Result) ([]api.Command, []byte, error) {
		value := resized(now[0].Value, int(offset/8)+1)
		mask := byte(0x80) >> (offset % 8)
		before := bitAt(value, offset)
		if value[offset/8] &^= mask; args[3][0] == '1' {
			value[offset/8] |= mask
		}
		return rewrite(args[1], value), appendNumber(nil, before), nil
	}}, nil
}

// float parses a number. Go allows underscores between its digits, but Redis does not.
func float(text []byte) (float64, error) {
	f, err := strconv.ParseFloat(string(text), 64)
	if err != nil || math.IsNaN(f) || slices.Contains(text, '_') {
		return 0, refusal("ERR value is not a valid float")
	}
	return f, nil
}

func changeIncrByFloat(args [][]byte, _ clock) (*change, error) {
	delta, err := float(args[2])
	if err != nil {
		return nil, err
	}
	return &change{args[1:2], func(now []api.Result) ([]api.Command, []byte, error) {
		before := 0.0
		if now[0].Found {
			var err error
			if before, err = float(now[0].Value); err != nil {
				return nil, nil, err
			}
		}
		sum := before + delta
		if math.IsNaN(sum) || math.IsInf(sum, 0) {
			return nil, nil, refusal("ERR increment would produce NaN or Infinity")
		}
		value := strconv.AppendFloat(nil, sum, 'f', -1, 64)
		return rewrite(args[1], value), appendBulk(nil, value), nil
	}}, nil
}

func changeRename(args [][]byte, _ clock) (*change, error) { return move(args[1], args[2], true, true) }
func changeRenameNX(args [][]byte, _ clock) (*change, error) {
	return move(args[1], args[2], true, false)
}

// changeCopy implements COPY source destination [DB 0] [REPLACE].
func changeCopy(args [][]byte, _ clock) (*change, error) {
	replace := false
	for rest := args[3:]; len(rest) > 0; rest = rest[1:] {
		switch {
		case is(rest[0], "REPLACE"):
			replace = true
		case is(rest[0], "DB") && len(rest) > 1 && string(rest[1]) == "0":
			rest = rest[1:]
		default:
			return nil, errSyntax
		}
	}
	return move(args[1], args[2], false, replace)
}

// move copies a value, and deletes the source if rename is set.
func move(from, to []byte, rename, replace bool) (*change, error) {
	if string(from) == string(to) && !rename {
		return nil, refusal("ERR source and destination objects are the same")
	}
	return &change{[][]byte{from, to}, func(now []api.Result) ([]api.Command, []byte, error) {
		switch {
		case !now[0].Found && rename:
			return nil, nil, refusal("ERR no such key")
		case !now[0].Found || now[1].Found && !replace:
			return nil, appendNumber(nil, 0), nil
		}
		answer := appendNumber(nil, 1)
		if rename && replace {
			answer = appendOK(nil)
		}
		if string(from) == string(to) {
			return nil, answer, nil
		}
		writes := []api.Command{{Op: api.OpSet, Key: to, Value: now[0].Value, TTL: now[0].TTL}}
		if rename {
			writes = append(writes, api.Command{Op: api.OpDelete, Key: from})
		}
		return writes, answer, nil
	}}, nil
}

// changeExpire returns a function for EXPIRE and its variants with the options NX, XX, GT and
// LT. Without options, the store can execute the command itself.
func changeExpire(unit time.Duration, absolute bool) func(args [][]byte, day clock) (*change, error) {
	return func(args [][]byte, day clock) (*change, error) {
		if len(args) == 3 {
			return nil, nil
		}
		q := request{name: "expire", clock: day}
		if err := q.expire(args, unit, absolute); err != nil {
			return nil, err
		}
		return &change{args[1:2], func(now []api.Result) ([]api.Command, []byte, error) {
			if q.only.forbid(now[0], q.commands[0].TTL) {
				return nil, appendNumber(nil, 0), nil
			}
			return q.commands, appendNumber(nil, 1), nil
		}}, nil
	}
}

// changeSet implements SET with both NX and GET. The store executes all other forms itself.
func changeSet(args [][]byte, day clock) (*change, error) {
	has := func(option string) bool {
		return len(args) > 4 && slices.ContainsFunc(args[3:], func(arg []byte) bool { return is(arg, option) })
	}
	if !has("NX") || !has("GET") {
		return nil, nil
	}
	q := request{name: "set", clock: day}
	if err := askSet(&q, args); err != nil {
		return nil, err
	}
	return &change{args[1:2], func(now []api.Result) ([]api.Command, []byte, error) {
		if now[0].Found {
			return nil, appendBulk(nil, now[0].Value), nil
		}
		return q.commands, appendNil(nil), nil
	}}, nil
}
