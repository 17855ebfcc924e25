package script

import (
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file converts between replies and the values of Lua, by the rules of Redis 7.

func (in *interpreter) list(items message.Args) sandbox.Value {
	t := in.Table(len(items), 0)
	for i, item := range items {
		in.earnFor(message.Size(message.Value(item)))
		in.SetItem(t, i+1, in.String(item))
	}
	return t
}

// tagged returns a table with one field, which stands for a kind of reply.
func (in *interpreter) tagged(name string, v sandbox.Value) sandbox.Value {
	t := in.Table(0, 1)
	in.Set(t, sandbox.String(name), v)
	return t
}

// field returns a string in a table.
func field(table sandbox.Value, name string) (string, bool) {
	t, ok := table.(*sandbox.Table)
	if !ok {
		return "", false
	}
	text, ok := t.Get(sandbox.String(name)).(sandbox.String)
	return string(text), ok
}

// value converts the reply of a command.
func (in *interpreter) value(r *message.Reply) sandbox.Value {
	switch r.Kind {
	case message.Integer:
		return sandbox.Number(r.Int)
	case message.Bulk:
		return in.String(r.Bytes)
	case message.Status:
		return in.tagged("ok", in.String(r.Bytes))
	case message.Error:
		return in.tagged("err", in.String(r.Bytes))
	case message.Double:
		return in.double(r.Bytes)
	case message.Array, message.Map, message.Set, message.Pairs, message.PairMap:
		return in.items(r.InVersion(in.version3))
	}
	if in.version3 {
		return nil
	}
	return sandbox.Bool(false)
}

func (in *interpreter) double(text []byte) sandbox.Value {
	if !in.version3 {
		return in.String(text)
	}
	n, _ := strconv.ParseFloat(string(text), 64) // a command has formatted it
	return in.tagged("double", sandbox.Number(n))
}

// items converts a reply that has items. Only version 3 of the protocol has maps and sets.
func (in *interpreter) items(r message.Reply) sandbox.Value {
	switch {
	case in.version3 && r.Kind == message.Map:
		t := in.Table(0, len(r.Items)/2)
		for pair := range slices.Chunk(r.Items, 2) {
			in.Set(t, in.value(&pair[0]), in.value(&pair[1]))
		}
		return in.tagged("map", t)
	case in.version3 && r.Kind == message.Set:
		t := in.Table(0, len(r.Items))
		for i := range r.Items {
			in.Set(t, in.value(&r.Items[i]), sandbox.Bool(true))
		}
		return in.tagged("set", t)
	default:
		t := in.Table(len(r.Items), 0)
		for i := range r.Items {
			in.SetItem(t, i+1, in.value(&r.Items[i]))
		}
		return t
	}
}

// smallReply limits the strings in the reply of a script in a small request.
const smallReply = 4 << 20

// answer converts the result of a script.
func (in *interpreter) answer(v sandbox.Value) message.Reply {
	a := answer{interpreter: in, maxBytes: smallReply}
	if in.script.Request().Large {
		a.maxBytes = in.script.Limits().Answer
	}
	return a.reply(v, message.MaxDepth)
}

// answer has the size of a reply so far.
type answer struct {
	*interpreter
	bytes, maxBytes, items int
}

var errDepth = command.ScriptError("ERR the reply of the script is too large, so it has written nothing: return at most %d levels", message.MaxDepth)

// grow makes room for more bytes of strings and more items, or ends the run.
func (a *answer) grow(bytes, items int) {
	a.bytes += bytes
	a.items += items
	if a.bytes > a.maxBytes || a.items > a.script.MaxItems {
		e := api.Errorf(api.CodeTooLarge, "the reply of the script is too large, so it has written nothing: return at most %d bytes and %d items",
			a.maxBytes, a.script.Limits().Items)
		if a.items <= a.script.MaxItems {
			e = message.ExplainLimit(a.script.Limits(), e, a.bytes, limits.Large.Answer)
		}
		a.Abort(e)
	}
	memory := bytes + items*message.Size(message.Reply{})
	a.earnFor(memory)
	a.Charge(memory)
}

func (a *answer) text(kind message.Kind, text string) message.Reply {
	a.grow(len(text), 0)
	r := message.Reply{Kind: kind, Bytes: []byte(text)}
	if kind != message.Bulk && kind != message.Text { // the others are single lines
		for i, c := range r.Bytes {
			if c == '\r' || c == '\n' {
				r.Bytes[i] = ' '
			}
		}
	}
	return r
}

func (a *answer) reply(v sandbox.Value, levels int) message.Reply {
	switch v := v.(type) {
	case sandbox.String:
		return a.text(message.Bulk, string(v))
	case sandbox.Number:
		return message.Number(sandbox.Truncate(float64(v)))
	case sandbox.Bool:
		if a.version3 {
			return message.Reply{Kind: message.Boolean, Int: message.Flag(bool(v)).Int}
		}
		if v {
			return message.Number(1)
		}
	case *sandbox.Table:
		return a.table(v, levels)
	}
	return message.Reply{}
}

func (a *answer) table(t *sandbox.Table, levels int) message.Reply {
	if text, ok := field(t, "err"); ok {
		return a.text(message.Error, strings.TrimPrefix(text, "-"))
	}
	if text, ok := field(t, "ok"); ok {
		return a.text(message.Status, text)
	}
	if n, ok := t.Get(sandbox.String("double")).(sandbox.Number); ok {
		return a.text(message.Double, sandbox.Double(float64(n)))
	}
	if text, ok := field(t, "big_number"); ok {
		return a.text(message.BigNumber, text)
	}
	if text, ok := field(t.Get(sandbox.String("verbatim_string")), "string"); ok {
		return a.text(message.Text, text)
	}
	if levels == 0 {
		a.Abort(errDepth)
	}
	r := message.List()
	reserve := func(items int) {
		a.grow(0, items)
		r.Items = slices.Grow(r.Items, items)
	}
	add := func(v sandbox.Value) { r.Items = append(r.Items, a.reply(v, levels-1)) }
	if fields, ok := t.Get(sandbox.String("map")).(*sandbox.Table); ok {
		r.Kind = message.Map
		count, _ := a.Shape(fields)
		reserve(2 * count)
		a.Each(fields, func(key, value sandbox.Value) {
			add(key)
			add(value)
		})
	} else if members, ok := t.Get(sandbox.String("set")).(*sandbox.Table); ok {
		r.Kind = message.Set
		count, _ := a.Shape(members)
		reserve(count)
		a.Each(members, func(key, _ sandbox.Value) { add(key) })
	} else {
		count := 0
		for t.Item(count+1) != nil {
			count++
		}
		reserve(count)
		for i := range count {
			add(t.Item(i + 1))
		}
	}
	return r
}
