package datatype

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

func openSet(tx *command.Tx, key []byte) (collection.Set, error) {
	c, err := tx.Open(key, valuetype.Set)
	return collection.Set{Collection: c}, err
}

// SAdd implements SADD key member [member ...].
func SAdd(tx *command.Tx, a args) (reply, error) {
	s, err := openSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	added := countIf(s.Collection, a[2:], s.Add)
	tx.Save(a[1], s.Collection)
	return added, nil
}

// SRem implements SREM key member [member ...].
func SRem(tx *command.Tx, a args) (reply, error) {
	s, err := openSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	removed := countIf(s.Collection, a[2:], s.Remove)
	tx.Save(a[1], s.Collection)
	return removed, nil
}

// SIsMember implements SISMEMBER key member.
func SIsMember(tx *command.Tx, a args) (reply, error) {
	s, err := openSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	return message.Flag(s.Has(a[2])), nil
}

// SMIsMember implements SMISMEMBER key member [member ...].
func SMIsMember(tx *command.Tx, a args) (reply, error) {
	s, err := openSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	members := a[2:]
	flags := tx.Items(len(members))
	for i := range inOrder(s.Collection, members) {
		flags[i] = message.Flag(s.Has(members[i]))
	}
	return message.List(flags...), nil
}

// sortIntegers sorts members by their values if all are integers, as Redis does in a small set.
func sortIntegers(members [][]byte) {
	var numbers []int64
	for _, member := range members {
		n, err := arg.Integer(member)
		if err != nil {
			return
		}
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	for i, n := range numbers {
		members[i] = strconv.AppendInt(nil, n, 10)
	}
}

// SMembers implements SMEMBERS key.
func SMembers(tx *command.Tx, a args) (reply, error) {
	s, err := openSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	return allMembers(tx, s)
}

func allMembers(tx *command.Tx, s collection.Set) (reply, error) {
	members, err := gather(tx, s.All(), s.Len(), 1, func(member []byte) int { return len(member) })
	sortIntegers(members)
	return valuesOf(tx, message.Set, members), err
}

// drawMembers returns random members. count is as in [sample].
func drawMembers(tx *command.Tx, s collection.Set, count int) ([][]byte, error) {
	return draw(tx, sample{count: count}, s.Collection, func(position, count int) ([]byte, int) {
		member := s.At(position)
		return unshared(member, count), len(member)
	})
}

// SMove implements SMOVE source destination member.
func SMove(tx *command.Tx, a args) (reply, error) {
	member := a[3]
	source, err := openSet(tx, a[1])
	if err != nil || source.Len() == 0 {
		return message.Flag(false), err
	}
	if bytes.Equal(a[1], a[2]) {
		return message.Flag(source.Has(member)), nil
	}
	target, err := openSet(tx, a[2])
	if err != nil || !source.Remove(member) {
		return message.Flag(false), err
	}
	target.Add(member)
	tx.Save(a[1], source.Collection)
	tx.Save(a[2], target.Collection)
	return message.Flag(true), nil
}

// SPop implements SPOP key [count].
func SPop(tx *command.Tx, a args) (reply, error) {
	count, err := optionalCount(a)
	if err != nil {
		return reply{}, err
	}
	s, err := openSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	if len(a) == 3 && count >= s.Len() {
		members, err := allMembers(tx, s)
		if err == nil {
			tx.Replace(a[1], tx.NewCollection(valuetype.Set))
		}
		return members, err
	}
	members, err := drawMembers(tx, s, count)
	if err != nil {
		return reply{}, err
	}
	countIf(s.Collection, members, s.Remove)
	tx.Save(a[1], s.Collection)
	switch {
	case len(a) == 3:
		return valuesOf(tx, message.Set, members), nil
	case len(members) == 0:
		return reply{}, nil
	default:
		return message.Value(members[0]), nil
	}
}

// SRandMember implements SRANDMEMBER key [count].
func SRandMember(tx *command.Tx, a args) (reply, error) {
	if len(a) > 3 {
		return reply{}, arg.ErrSyntax
	}
	if len(a) == 2 {
		s, err := openSet(tx, a[1])
		if err != nil || s.Len() == 0 {
			return reply{}, err
		}
		return message.Value(s.At(tx.Random(s.Len()))), nil
	}
	count, err := arg.Negatable(a[2])
	if err != nil {
		return reply{}, err
	}
	s, err := openSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	members, err := drawMembers(tx, s, count)
	if count >= s.Len() {
		sortIntegers(members)
	}
	return valuesOf(tx, message.Array, members), err
}

// SScan implements SSCAN.
var SScan = scanner[[]byte]{
	kind: valuetype.Set,
	batch: func(c *collection.Collection, cursor uint64, count int) ([][]byte, uint64) {
		return collection.Set{Collection: c}.Scan(cursor, count)
	},
	sort:        sortIntegers,
	appendItems: func(dst []reply, member []byte) []reply { return append(dst, message.Value(member)) },
}.scan
