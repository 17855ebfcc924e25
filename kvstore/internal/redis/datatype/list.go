package datatype

import (
	"bytes"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

func openList(tx *command.Tx, key []byte) (collection.List, error) {
	c, err := tx.Open(key, valuetype.List)
	return collection.List{Collection: c}, err
}

func pushTo(l collection.List, end End, element []byte) {
	if end == Front {
		l.Insert(0, element)
	} else {
		l.Insert(l.Len(), element)
	}
}

// Push implements LPUSH and RPUSH key element [element ...].
func Push(end End) Command { return push(end, true) }

// PushX implements LPUSHX and RPUSHX, which create no list.
func PushX(end End) Command { return push(end, false) }

func push(end End, creates bool) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		l, err := openList(tx, a[1])
		if err != nil || l.Len() == 0 && !creates {
			return message.Number(0), err
		}
		for _, element := range a[2:] {
			pushTo(l, end, element)
		}
		length := l.Len()
		tx.Save(a[1], l.Collection)
		return message.Number(length), nil
	}
}

// elementsOf returns the elements at the positions from to below to, as replies. It returns an
// error if they are too many for one reply.
func elementsOf(tx *command.Tx, l collection.List, from, to int, reverse bool) ([]reply, error) {
	if err := checkItems(tx, to-from, 1); err != nil {
		return nil, err
	}
	elements := tx.Items(to - from)[:0]
	size := newAnswerSize(tx, to-from, 1)
	for _, element := range l.Range(from, to, reverse) {
		if err := size.add(len(element)); err != nil {
			return nil, err
		}
		elements = append(elements, message.Value(element))
	}
	return elements, nil
}

// popElements removes up to count elements from the list of a key, and returns them.
func popElements(tx *command.Tx, key []byte, c *collection.Collection, end End, count int) ([]reply, error) {
	l := collection.List{Collection: c}
	from, to := end.span(count, l.Len())
	elements, err := elementsOf(tx, l, from, to, end == Back)
	if err != nil {
		return nil, err
	}
	l.Remove(from, to)
	tx.Save(key, c)
	return elements, nil
}

// Pop implements LPOP and RPOP key [count].
func Pop(end End) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		if len(a) > 3 {
			return reply{}, arg.ErrArity(nameOf(a))
		}
		count, err := optionalCount(a)
		if err != nil {
			return reply{}, err
		}
		c, err := tx.Open(a[1], valuetype.List)
		if err != nil {
			return reply{}, err
		}
		hasCount := len(a) == 3
		if hasCount && c.Len() == 0 {
			return nilArray, nil
		}
		elements, err := popElements(tx, a[1], c, end, count)
		switch {
		case hasCount:
			return message.List(elements...), err
		case len(elements) == 0:
			return reply{}, err
		default:
			return elements[0], err
		}
	}
}

// LMove implements LMOVE source destination LEFT|RIGHT LEFT|RIGHT, and BLMOVE with its timeout.
func LMove(tx *command.Tx, a args) (reply, error) {
	from, err := listEnds.parse(a[3])
	if err != nil {
		return reply{}, err
	}
	to, err := listEnds.parse(a[4])
	if err != nil {
		return reply{}, err
	}
	if err := checkTimeout(tx, a[5:]); err != nil {
		return reply{}, err
	}
	return moveElement(tx, a[1], a[2], from, to)
}

// RPopLPush implements RPOPLPUSH source destination, and BRPOPLPUSH with its timeout.
func RPopLPush(tx *command.Tx, a args) (reply, error) {
	if err := checkTimeout(tx, a[3:]); err != nil {
		return reply{}, err
	}
	return moveElement(tx, a[1], a[2], Back, Front)
}

func moveElement(tx *command.Tx, sourceKey, targetKey []byte, from, to End) (reply, error) {
	source, err := openList(tx, sourceKey)
	if err != nil || source.Len() == 0 {
		return reply{}, err
	}
	position, _ := from.span(1, source.Len())
	element := source.At(position)
	source.Remove(position, position+1)

	target := source
	if !bytes.Equal(sourceKey, targetKey) {
		target, err = openList(tx, targetKey)
		if err != nil {
			return reply{}, err
		}
		tx.Save(sourceKey, source.Collection)
	}
	pushTo(target, to, element)
	tx.Save(targetKey, target.Collection)
	return message.Value(element), nil
}

// LRange implements LRANGE key start stop.
func LRange(tx *command.Tx, a args) (reply, error) {
	wanted, err := parseIndexes(a[2], a[3])
	if err != nil {
		return reply{}, err
	}
	l, err := openList(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	from, to := wanted.within(l.Len())
	elements, err := elementsOf(tx, l, from, to, false)
	return message.List(elements...), err
}

// LTrim implements LTRIM key start stop.
func LTrim(tx *command.Tx, a args) (reply, error) {
	kept, err := parseIndexes(a[2], a[3])
	if err != nil {
		return reply{}, err
	}
	l, err := openList(tx, a[1])
	if err != nil || l.Len() == 0 {
		return message.OK, err
	}
	l.Keep(kept.within(l.Len()))
	tx.Save(a[1], l.Collection)
	return message.OK, nil
}

// positionIn parses an index, which counts from the end if it is negative.
func positionIn(l collection.List, index []byte) (position int, exists bool, err error) {
	position, err = arg.Int(index)
	if position < 0 {
		position += l.Len()
	}
	return position, err == nil && 0 <= position && position < l.Len(), err
}

// LIndex implements LINDEX key index.
func LIndex(tx *command.Tx, a args) (reply, error) {
	l, err := openList(tx, a[1])
	if err != nil || l.Len() == 0 {
		return reply{}, err
	}
	position, exists, err := positionIn(l, a[2])
	if !exists {
		return reply{}, err
	}
	return message.Value(l.At(position)), nil
}

var errNoKey = arg.Refuse("no such key")

// LSet implements LSET key index element.
func LSet(tx *command.Tx, a args) (reply, error) {
	l, err := openList(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	if l.Len() == 0 {
		return reply{}, errNoKey
	}
	position, exists, err := positionIn(l, a[2])
	if err != nil {
		return reply{}, err
	}
	if !exists {
		return reply{}, arg.Refuse("index out of range")
	}
	l.Replace(position, a[3])
	tx.Save(a[1], l.Collection)
	return message.OK, nil
}
