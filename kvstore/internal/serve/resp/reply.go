package resp

import (
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// longValue is the length above which a value is not copied into the buffer of the answers. It is sent
	// from where it is, in pieces of valuePiece.
	longValue  = 1 << 20
	valuePiece = 256 << 10
)

// encode appends a reply in the client's version of the protocol. It sends a large one in parts.
func (c *client) encode(r *reply) {
	switch k := r.Kind; {
	case k == message.Status:
		c.out = append(append(append(c.out, '+'), r.Bytes...), '\r', '\n')
	case k == message.Error:
		c.out = append(c.out, '-')
		for _, b := range r.Bytes { // an error is a single line
			if b == '\r' || b == '\n' {
				b = ' '
			}
			c.out = append(c.out, b)
		}
		c.out = append(c.out, '\r', '\n')
	case k == message.Boolean && c.version3:
		c.out = append(c.out, '#', "ft"[r.Int&1], '\r', '\n')
	case k == message.Double && c.version3:
		c.out = append(append(append(c.out, ','), r.Bytes...), '\r', '\n')
	case k == message.BigNumber && c.version3:
		c.out = append(append(append(c.out, '('), r.Bytes...), '\r', '\n')
	case k == message.Integer, k == message.Boolean:
		c.header(':', r.Int)
	case k == message.Text && c.version3:
		c.header('=', int64(len("txt:")+len(r.Bytes)))
		c.out = append(c.out, "txt:"...)
		c.encodeValue(r.Bytes)
	case k == message.Bulk, k == message.Text, k == message.Double, k == message.BigNumber:
		c.header('$', int64(len(r.Bytes)))
		c.encodeValue(r.Bytes)
	case (k == message.Nil || k == message.NilArray) && c.version3:
		c.out = append(c.out, "_\r\n"...)
	case k == message.Nil:
		c.header('$', -1)
	case k == message.NilArray:
		c.header('*', -1)
	case k == message.Pairs, k == message.PairMap:
		c.encodePairs(r)
		return
	case k == message.Map && c.version3:
		c.header('%', int64(len(r.Items)/2))
	case k == message.Set && c.version3:
		c.header('~', int64(len(r.Items)))
	default:
		c.header('*', int64(len(r.Items)))
	}
	if len(c.out) >= writeAt {
		c.writeOut()
		c.pause()
	}
	for i := range r.Items {
		c.encode(&r.Items[i])
	}
}

// encodeValue appends a value and the end of its line.
func (c *client) encodeValue(value []byte) {
	if len(value) <= longValue {
		c.out = append(c.out, value...)
	} else {
		c.writeOut()
		for piece := range slices.Chunk(value, valuePiece) {
			c.write(piece)
			c.pause()
		}
	}
	c.out = append(c.out, '\r', '\n')
}

// pause lets the other clients run, after a part of a reply was sent.
func (c *client) pause() {
	c.caller.Task.Yield()
	c.readClock() // the next command is not slow because the client reads slowly
}

// encodePairs appends a reply whose items are grouped differently in the two versions. It has the effect
// of [message.Reply.InVersion], which would make a list for each of up to half a million pairs.
func (c *client) encodePairs(r *reply) {
	isFlat := r.Kind == message.Pairs && !c.version3 || r.Kind == message.PairMap && c.version3
	if isFlat {
		c.encode(new(r.InVersion(c.version3)))
		return
	}
	c.header('*', int64((len(r.Items)+1)/2))
	for pair := range slices.Chunk(r.Items, 2) {
		c.encode(&reply{Kind: message.Array, Items: pair})
	}
}

func (c *client) header(kind byte, n int64) {
	c.out = append(strconv.AppendInt(append(c.out, kind), n, 10), '\r', '\n')
}

// replyOf returns a list of strings, integers and replies.
func replyOf(items ...any) reply {
	list := message.List()
	for _, item := range items {
		switch item := item.(type) {
		case string:
			list.Items = append(list.Items, message.Value(item))
		case int:
			list.Items = append(list.Items, message.Number(item))
		case reply:
			list.Items = append(list.Items, item)
		}
	}
	return list
}

// mapOf is like replyOf, for names and values in turn.
func mapOf(items ...any) reply { return reply{Kind: message.Map, Items: replyOf(items...).Items} }

func text(report string) reply { return reply{Kind: message.Text, Bytes: []byte(report)} }
