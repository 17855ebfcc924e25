package datatype

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

func openHash(tx Tx, key []byte) (collection.Hash, error) {
	c, err := tx.Open(key, valuetype.Hash)
	return collection.Hash{Collection: c}, err
}

// HSet implements HSET key field value [field value ...].
func HSet(tx Tx, a args) (reply, error) {
	if len(a)%2 != 0 {
		return reply{}, arg.ErrArity(nameOf(a))
	}
	h, err := openHash(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	added := 0
	for pair := range slices.Chunk(a[2:], 2) {
		if h.Set(pair[0], pair[1]) {
			added++
		}
	}
	tx.Save(a[1], h.Collection)
	return message.Number(added), nil
}

// nameOf returns the name of a command in lower case, as the error messages of Redis have it.
func nameOf(a args) string { return strings.ToLower(string(a[0])) }

// HMSet implements HMSET, which is HSET with another reply.
func HMSet(tx Tx, a args) (reply, error) {
	_, err := HSet(tx, a)
	return message.OK, err
}

// HSetNX implements HSETNX key field value.
func HSetNX(tx Tx, a args) (reply, error) {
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
func HDel(tx Tx, a args) (reply, error) {
	h, err := openHash(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	deleted := countIf(a[2:], h.Delete)
	tx.Save(a[1], h.Collection)
	return deleted, nil
}

// getField returns the value of the field that a command of the form "HGET key field" names.
func getField(tx Tx, a args) (value []byte, found bool, err error) {
	h, err := openHash(tx, a[1])
	if err != nil {
		return nil, false, err
	}
	value, found = h.Get(a[2])
	return value, found, nil
}

// HGet implements HGET key field.
func HGet(tx Tx, a args) (reply, error) {
	value, found, err := getField(tx, a)
	return valueOrNil(value, found), err
}

// HExists implements HEXISTS key field.
func HExists(tx Tx, a args) (reply, error) {
	_, found, err := getField(tx, a)
	return message.Flag(found), err
}

// HStrLen implements HSTRLEN key field.
func HStrLen(tx Tx, a args) (reply, error) {
	value, _, err := getField(tx, a)
	return message.Number(len(value)), err
}

// HMGet implements HMGET key field [field ...].
func HMGet(tx Tx, a args) (reply, error) {
	h, err := openHash(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	values := make([]reply, len(a)-2)
	for i, name := range a[2:] {
		values[i] = valueOrNil(h.Get(name))
	}
	return message.List(values...), nil
}

// HIncrBy implements HINCRBY key field increment.
func HIncrBy(tx Tx, a args) (reply, error) {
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
func HIncrByFloat(tx Tx, a args) (reply, error) {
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

func fieldName(f collection.Field) []reply { return []reply{message.Value(f.Name)} }

func fieldValue(f collection.Field) []reply { return []reply{message.Value(f.Value)} }

func fieldPair(f collection.Field) []reply {
	return []reply{message.Value(f.Name), message.Value(f.Value)}
}

func fieldsReply(kind message.Kind, fields []collection.Field, items func(collection.Field) []reply) reply {
	r := reply{Kind: kind}
	for _, field := range fields {
		r.Items = append(r.Items, items(field)...)
	}
	return r
}

// sortFields gives fields the order in which they were added.
func sortFields(fields []collection.Field) {
	slices.SortFunc(fields, func(a, b collection.Field) int { return cmp.Compare(a.Serial, b.Serial) })
}

func allFields(tx Tx, key []byte, itemsEach int) ([]collection.Field, error) {
	h, err := openHash(tx, key)
	if err != nil {
		return nil, err
	}
	if err := checkItems(tx, h.Len(), itemsEach); err != nil {
		return nil, err
	}
	fields := slices.Collect(h.All())
	sortFields(fields)
	return fields, nil
}

// HGetAll implements HGETALL key.
func HGetAll(tx Tx, a args) (reply, error) {
	fields, err := allFields(tx, a[1], 2)
	return fieldsReply(message.Map, fields, fieldPair), err
}

// HKeys implements HKEYS key.
func HKeys(tx Tx, a args) (reply, error) {
	fields, err := allFields(tx, a[1], 1)
	return fieldsReply(message.Array, fields, fieldName), err
}

// HVals implements HVALS key.
func HVals(tx Tx, a args) (reply, error) {
	fields, err := allFields(tx, a[1], 1)
	return fieldsReply(message.Array, fields, fieldValue), err
}

// HRandField implements HRANDFIELD key [count [WITHVALUES]].
func HRandField(tx Tx, a args) (reply, error) {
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
	fields, err := draw(tx, wanted, h.Len(), h.At)
	if wanted.count >= h.Len() {
		sortFields(fields)
	}
	if wanted.withValues {
		return fieldsReply(message.Pairs, fields, fieldPair), err
	}
	return fieldsReply(message.Array, fields, fieldName), err
}

// HScan implements HSCAN.
var HScan = scanner[collection.Field]{
	kind: valuetype.Hash,
	batch: func(c *collection.Collection, cursor uint64, count int) ([]collection.Field, uint64) {
		return collection.Hash{Collection: c}.Scan(cursor, count)
	},
	sort:  sortFields,
	items: fieldPair,
}.scan
