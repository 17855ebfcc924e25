package datatype

import (
	"bytes"
	"math"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

func openHash(tx *command.Tx, key []byte) (collection.Hash, error) {
	c, err := tx.Open(key, valuetype.Hash)
	return collection.Hash{Collection: c}, err
}

// HSet implements HSET key field value [field value ...].
func HSet(tx *command.Tx, a args) (reply, error) {
	if len(a)%2 != 0 {
		return reply{}, arg.ErrArity(nameOf(a))
	}
	h, err := openHash(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	added := h.SetAll(a[2:])
	tx.Save(a[1], h.Collection)
	return message.Number(added), nil
}

// nameOf returns the name of a command in lower case, as the error messages of Redis have it.
func nameOf(a args) string { return strings.ToLower(string(a[0])) }

// HMSet implements HMSET, which is HSET with another reply.
func HMSet(tx *command.Tx, a args) (reply, error) {
	_, err := HSet(tx, a)
	return message.OK, err
}

// HSetNX implements HSETNX key field value.
func HSetNX(tx *command.Tx, a args) (reply, error) {
	h, err := openHash(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	_, found := h.Get(a[2])
	if !found {
		h.Set(a[2], a[3])
		tx.Save(a[1], h.Collection)
	}
	return message.Flag(!found), nil
}

// HDel implements HDEL key field [field ...].
func HDel(tx *command.Tx, a args) (reply, error) {
	h, err := openHash(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	deleted := countIf(h.Collection, a[2:], h.Delete)
	tx.Save(a[1], h.Collection)
	return deleted, nil
}

// getField returns the value of the field that a command of the form "HGET key field" names.
func getField(tx *command.Tx, a args) (value []byte, found bool, err error) {
	h, err := openHash(tx, a[1])
	if err != nil {
		return nil, false, err
	}
	value, found = h.Get(a[2])
	return value, found, nil
}

// HGet implements HGET key field.
func HGet(tx *command.Tx, a args) (reply, error) {
	value, found, err := getField(tx, a)
	return valueOrNil(value, found), err
}

// HExists implements HEXISTS key field.
func HExists(tx *command.Tx, a args) (reply, error) {
	_, found, err := getField(tx, a)
	return message.Flag(found), err
}

// HStrLen implements HSTRLEN key field.
func HStrLen(tx *command.Tx, a args) (reply, error) {
	value, _, err := getField(tx, a)
	return message.Number(len(value)), err
}

// HMGet implements HMGET key field [field ...].
func HMGet(tx *command.Tx, a args) (reply, error) {
	h, err := openHash(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	names := a[2:]
	values := tx.Items(len(names))
	size := newAnswerSize(tx, len(names), 1)
	for i := range inOrder(h.Collection, names) {
		value, found := h.Get(names[i])
		if err := size.add(len(value)); err != nil {
			return reply{}, err
		}
		values[i] = valueOrNil(unshared(value, len(names)), found)
	}
	return message.List(values...), nil
}

// HIncrBy implements HINCRBY key field increment.
func HIncrBy(tx *command.Tx, a args) (reply, error) {
	delta, err := arg.Integer(a[3])
	if err != nil {
		return reply{}, err
	}
	h, err := openHash(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	n, err := arg.Integer(numberIn(h, a[2]))
	if err != nil {
		return reply{}, arg.Refuse("hash value is not an integer")
	}
	if delta > 0 && n > math.MaxInt64-delta || delta < 0 && n < math.MinInt64-delta {
		return reply{}, arg.Refuse("increment or decrement would overflow")
	}
	h.Set(a[2], strconv.AppendInt(nil, n+delta, 10))
	tx.Save(a[1], h.Collection)
	return message.Number(n + delta), nil
}

// HIncrByFloat implements HINCRBYFLOAT key field increment.
func HIncrByFloat(tx *command.Tx, a args) (reply, error) {
	delta, err := arg.LongDouble(a[3])
	if err != nil {
		return reply{}, err
	}
	if delta.IsInf() {
		return reply{}, arg.Refuse("value is NaN or Infinity")
	}
	h, err := openHash(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	f, err := arg.LongDouble(numberIn(h, a[2]))
	if err != nil {
		return reply{}, arg.Refuse("hash value is not a float")
	}
	sum, err := arg.FormatSum(f, delta)
	if err != nil {
		return reply{}, err
	}
	h.Set(a[2], sum)
	tx.Save(a[1], h.Collection)
	return message.Value(sum), nil
}

// numberIn returns the value of a field, or "0" if it is absent.
func numberIn(h collection.Hash, name []byte) []byte {
	if value, found := h.Get(name); found {
		return value
	}
	return []byte("0")
}

// fieldParts says what a reply has of each field.
type fieldParts struct{ name, value bool }

var (
	onlyNames  = fieldParts{name: true}
	onlyValues = fieldParts{value: true}
	bothParts  = fieldParts{name: true, value: true}
)

func (p fieldParts) items() int { return itemsPerElement(p == bothParts) }

// of returns a field without the part that is not wanted.
func (p fieldParts) of(f collection.Field) collection.Field {
	switch p {
	case onlyNames:
		return collection.Field{Name: apartFrom(f.Value, f.Name), Serial: f.Serial}
	case onlyValues:
		return collection.Field{Value: apartFrom(f.Name, f.Value), Serial: f.Serial}
	default:
		return f
	}
}

// apartFrom returns the wanted part of a field. It makes a copy if the other part is larger, because both
// share their memory. So HKEYS does not hold on to gigabytes of values.
func apartFrom(other, wanted []byte) []byte {
	if len(other) > len(wanted)+itemBytes {
		return bytes.Clone(wanted)
	}
	return wanted
}

func (p fieldParts) reply(tx *command.Tx, kind message.Kind, fields []collection.Field) reply {
	r := reply{Kind: kind, Items: tx.Items(len(fields) * p.items())[:0]}
	for _, field := range fields {
		if p.name {
			r.Items = append(r.Items, message.Value(field.Name))
		}
		if p.value {
			r.Items = append(r.Items, message.Value(field.Value))
		}
	}
	return r
}

func fieldBytes(f collection.Field) int { return len(f.Name) + len(f.Value) }

// allFields replies with some parts of all fields of a hash.
func allFields(tx *command.Tx, key []byte, kind message.Kind, parts fieldParts) (reply, error) {
	h, err := openHash(tx, key)
	if err != nil {
		return reply{}, err
	}
	wanted := func(yield func(collection.Field) bool) {
		for field := range h.All() {
			if !yield(parts.of(field)) {
				return
			}
		}
	}
	fields, err := gather(tx, wanted, h.Len(), parts.items(), fieldBytes)
	collection.SortFields(fields)
	return parts.reply(tx, kind, fields), err
}

// HGetAll implements HGETALL key.
func HGetAll(tx *command.Tx, a args) (reply, error) {
	return allFields(tx, a[1], message.Map, bothParts)
}

// HKeys implements HKEYS key.
func HKeys(tx *command.Tx, a args) (reply, error) {
	return allFields(tx, a[1], message.Array, onlyNames)
}

// HVals implements HVALS key.
func HVals(tx *command.Tx, a args) (reply, error) {
	return allFields(tx, a[1], message.Array, onlyValues)
}

// HRandField implements HRANDFIELD key [count [WITHVALUES]].
func HRandField(tx *command.Tx, a args) (reply, error) {
	if len(a) == 2 {
		h, err := openHash(tx, a[1])
		if err != nil || h.Len() == 0 {
			return reply{}, err
		}
		return message.Value(h.At(tx.Random(h.Len())).Name), nil
	}
	wanted, err := parseSample(a[2:], "WITHVALUES")
	if err != nil {
		return reply{}, err
	}
	h, err := openHash(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	kind, parts := message.Array, onlyNames
	if wanted.withValues {
		kind, parts = message.Pairs, bothParts
	}
	fields, err := draw(tx, wanted, h.Collection, func(position, count int) (collection.Field, int) {
		field := parts.of(h.At(position))
		field.Name = unshared(field.Name, count)
		field.Value = unshared(field.Value, count)
		return field, fieldBytes(field)
	})
	if wanted.count >= h.Len() {
		collection.SortFields(fields)
	}
	return parts.reply(tx, kind, fields), err
}

// HScan implements HSCAN.
var HScan = scanner[collection.Field]{
	kind: valuetype.Hash,
	batch: func(c *collection.Collection, cursor uint64, count int) ([]collection.Field, uint64) {
		return collection.Hash{Collection: c}.Scan(cursor, count)
	},
	sort: collection.SortFields,
	appendItems: func(dst []reply, f collection.Field) []reply {
		return append(dst, message.Value(f.Name), message.Value(f.Value))
	},
}.scan
