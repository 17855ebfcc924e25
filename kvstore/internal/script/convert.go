package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/script/sandbox"
)

// This file converts between replies and the values of Lua, by the rules of Redis 7.

func (in *interpreter) list(items message.Args) lua.LValue {
	t := in.Table(len(items))
	for i, item := range items {
		t.RawSetInt(i+1, in.String(item))
	}
	return t
}

// tagged returns a table with one field, which stands for a kind of reply.
func (in *interpreter) tagged(name string, v lua.LValue) lua.LValue {
	t := in.Table(0)
	t.RawSetString(name, v)
	return t
}

// field returns a string in a table.
func field(table lua.LValue, name string) (string, bool) {
	t, ok := table.(*lua.LTable)
	if !ok {
		return "", false
	}
	text, ok := t.RawGetString(name).(lua.LString)
	return string(text), ok
}

// value converts the reply of a command.
func (in *interpreter) value(r *message.Reply) lua.LValue {
	switch r.Kind {
	case message.Integer:
		return lua.LNumber(r.Int)
	case message.Bulk:
		return in.String(r.Bytes)
	case message.Status:
		return in.tagged("ok", in.String(r.Bytes))
	case message.Error:
		return in.tagged("err", in.String(r.Bytes))
	case message.Array:
		t := in.Table(len(r.Items))
		for i := range r.Items {
			t.RawSetInt(i+1, in.value(&r.Items[i]))
		}
		return t
	}
	if in.version3 {
		return lua.LNil
	}
	return lua.LFalse
}

// answer converts the result of a script.
func (in *interpreter) answer(v lua.LValue) message.Reply {
	a := answer{in, api.MaxAnswerBytes, in.script.MaxItems}
	return a.reply(v, message.MaxDepth)
}

// answer has the room that is left for a reply.
type answer struct {
	*interpreter
	bytes, items int
}

var errAnswer = command.ScriptError("ERR the reply of the script is too large, so it has written nothing: return at most %d bytes and %d items, in %d levels",
	api.MaxAnswerBytes, message.MaxItems, message.MaxDepth)

func (a *answer) text(kind message.Kind, text string) message.Reply {
	if a.bytes -= len(text); a.bytes < 0 {
		a.Abort(errAnswer)
	}
	a.Charge(len(text))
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

func (a *answer) reply(v lua.LValue, levels int) message.Reply {
	switch v := v.(type) {
	case lua.LString:
		return a.text(message.Bulk, string(v))
	case lua.LNumber:
		return message.Number(sandbox.Truncate(float64(v)))
	case lua.LBool:
		if a.version3 {
			return message.Reply{Kind: message.Boolean, Int: message.Flag(bool(v)).Int}
		} else if v {
			return message.Number(1)
		}
	case *lua.LTable:
		return a.table(v, levels)
	}
	return message.Reply{}
}

func (a *answer) table(t *lua.LTable, levels int) message.Reply {
	if text, ok := field(t, "err"); ok {
		return a.text(message.Error, strings.TrimPrefix(text, "-"))
	}
	if text, ok := field(t, "ok"); ok {
		return a.text(message.Status, text)
	}
	if n, ok := t.RawGetString("double").(lua.LNumber); ok {
		return a.text(message.Double, sandbox.FormatNumber(float64(n), exactDigits))
	}
	if text, ok := field(t, "big_number"); ok {
		return a.text(message.BigNumber, text)
	}
	if text, ok := field(t.RawGetString("verbatim_string"), "string"); ok {
		return a.text(message.Text, text)
	}
	if levels == 0 {
		a.Abort(errAnswer)
	}
	r := message.List()
	add := func(v lua.LValue) {
		if a.items--; a.items < 0 {
			a.Abort(errAnswer)
		}
		a.Charge(2 * message.Size(message.Reply{}))
		r.Items = append(r.Items, a.reply(v, levels-1))
	}
	if fields, ok := t.RawGetString("map").(*lua.LTable); ok {
		r.Kind = message.Map
		a.Each(fields, func(key, value lua.LValue) {
			add(key)
			add(value)
		})
	} else if members, ok := t.RawGetString("set").(*lua.LTable); ok {
		r.Kind = message.Set
		a.Each(members, func(key, _ lua.LValue) { add(key) })
	} else {
		for i := 1; t.RawGetInt(i) != lua.LNil; i++ {
			add(t.RawGetInt(i))
		}
	}
	return r
}
