package script

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	lua "github.com/yuin/gopher-lua"
	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/script/sandbox"
)

const (
	// callSteps is the work of a command.
	callSteps = 32
	// maxText limits the text of an error, and of a line in the log.
	maxText = 1 << 10
	// exactDigits is the precision that keeps all bits of a number.
	exactDigits = 17
)

// interpreter is a machine with the library redis.
type interpreter struct {
	*sandbox.Machine
	log *slog.Logger

	// script is the one that runs. version3 is set by redis.setresp.
	script   *command.Script
	version3 bool
}

// logged limits the lines that the scripts of this process write.
var logged = rate.NewLimiter(rate.Every(time.Second), 10)

var constants = map[string]lua.LValue{
	"LOG_DEBUG": lua.LNumber(0), "LOG_VERBOSE": lua.LNumber(1), "LOG_NOTICE": lua.LNumber(2), "LOG_WARNING": lua.LNumber(3),
	"REPL_NONE": lua.LNumber(0), "REPL_AOF": lua.LNumber(1), "REPL_SLAVE": lua.LNumber(2), "REPL_REPLICA": lua.LNumber(2), "REPL_ALL": lua.LNumber(3),
	"REDIS_VERSION": lua.LString("7.0.0"), "REDIS_VERSION_NUM": lua.LNumber(0x070000),
}

func newInterpreter(log *slog.Logger) *interpreter {
	in := &interpreter{Machine: sandbox.New(), log: log}
	redis := in.Install("redis", sandbox.Library{
		"call": in.call, "pcall": in.protectedCall, "error_reply": in.errorReply, "status_reply": in.statusReply,
		"sha1hex": in.digest, "log": in.writeLog, "setresp": in.setVersion,
		// Effects are always replicated.
		"replicate_commands": func(l *lua.LState) int { return result(l, lua.LTrue) },
		"set_repl":           func(*lua.LState) int { return 0 },
	})
	for name, value := range constants {
		redis.RawSetString(name, value)
	}
	in.SetGlobal("server", redis) // its name in Valkey
	return in
}

// run runs a script. Its errors are the limits of the sandbox, or of package api.
func (in *interpreter) run(limits sandbox.Limits, p *program, s *command.Script) (r message.Reply, err error) {
	in.script, in.version3 = s, false
	s.Begin()
	err = in.Run(limits, s.Seed, func() {
		in.SetGlobal("KEYS", in.list(s.Keys))
		in.SetGlobal("ARGV", in.list(s.Args))
		r = in.answer(in.Call(p.Program))
	})
	in.script = nil
	if f, ok := errors.AsType[*sandbox.Failure](err); ok {
		return r, uncaught(f, p)
	}
	return r, err
}

// uncaught returns the error for the client.
func uncaught(f *sandbox.Failure, p *program) error {
	text, ok := field(f.Value, "err")
	if !ok {
		text = "ERR " + excerpt(f.Value.String())
	}
	e := command.ScriptError("%s script: %s, on @%s:%d.", excerpt(text), p.digest, chunkName, f.Line)
	if text == command.ReadOnlyText && !p.readOnly {
		e = e.With("reason", command.ReasonReadOnly)
	}
	return e
}

func excerpt(text string) string { return text[:min(len(text), maxText)] }

func result(l *lua.LState, v lua.LValue) int {
	l.Push(v)
	return 1
}

// fail raises an error as the library redis does. It does not return.
func (in *interpreter) fail(l *lua.LState, text string) {
	l.Error(in.tagged("err", lua.LString(text)), 0)
}

func (in *interpreter) call(l *lua.LState) int {
	r := in.execute(l)
	if r.Kind == message.Error {
		in.fail(l, string(r.Bytes))
	}
	return result(l, in.value(&r))
}

func (in *interpreter) protectedCall(l *lua.LState) int {
	r := in.execute(l)
	return result(l, in.value(&r))
}

func failure(text string) message.Reply {
	return message.Reply{Kind: message.Error, Bytes: []byte(text)}
}

// execute executes the command in the arguments.
func (in *interpreter) execute(l *lua.LState) message.Reply {
	if l.GetTop() == 0 {
		return failure("ERR Please specify at least one argument for this redis lib call")
	}
	args, size := make(message.Args, l.GetTop()), 0
	for i := range args {
		text, ok := l.Get(i + 1).(lua.LString)
		if n, isNumber := l.Get(i + 1).(lua.LNumber); isNumber {
			text = lua.LString(sandbox.FormatNumber(float64(n), exactDigits))
		} else if !ok {
			return failure("ERR Lua redis lib command arguments must be strings or integers")
		}
		if size += len(text); size > command.MaxRequestBytes {
			in.Abort(command.ScriptError("ERR the script calls a command with more than %d bytes, and has written nothing", command.MaxRequestBytes))
		}
		args[i] = []byte(text)
	}
	in.Step(callSteps + len(args) + size>>10)
	before := in.script.Written()
	r, err := in.script.Call(args)
	if err != nil {
		in.Abort(err)
	}
	in.Charge(max(0, in.script.Written()-before))
	return r
}

const wrongArguments = "ERR wrong number or type of arguments"

func (in *interpreter) errorReply(l *lua.LState) int {
	text, ok := l.Get(1).(lua.LString)
	if !ok || l.GetTop() != 1 {
		text = wrongArguments
	}
	coded := strings.TrimPrefix(excerpt(string(text)), "-")
	if !strings.Contains(coded, " ") {
		coded = "ERR " + coded
	}
	return result(l, in.tagged("err", in.String([]byte(strings.TrimRight(coded, "\r\n")))))
}

func (in *interpreter) statusReply(l *lua.LState) int {
	if l.Get(1).Type() != lua.LTString || l.GetTop() != 1 {
		return result(l, in.tagged("err", lua.LString(wrongArguments)))
	}
	return result(l, in.tagged("ok", l.Get(1)))
}

func (in *interpreter) digest(l *lua.LState) int {
	if l.GetTop() != 1 {
		in.fail(l, "ERR wrong number of arguments")
	}
	text := ""
	if lua.LVCanConvToString(l.Get(1)) {
		text = sandbox.Text(l, 1)
	}
	in.Charge(len(text))
	return result(l, in.String([]byte(digestOf([]byte(text)))))
}

func (in *interpreter) setVersion(l *lua.LState) int {
	version := lua.LVAsNumber(l.Get(1))
	if version != 2 && version != 3 {
		in.fail(l, "ERR RESP version must be 2 or 3.")
	}
	in.version3 = version == 3
	return 0
}

func (in *interpreter) writeLog(l *lua.LState) int {
	levels := []slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
	switch n, ok := l.Get(1).(lua.LNumber); {
	case l.GetTop() < 2:
		in.fail(l, "ERR redis.log() requires two arguments or more.")
	case !ok:
		in.fail(l, "ERR First argument must be a number (log level).")
	case int(n) < 0 || int(n) >= len(levels):
		in.fail(l, "ERR Invalid debug level.")
	case in.log.Enabled(context.Background(), levels[int(n)]) && logged.Allow():
		line := ""
		for i := 2; i <= l.GetTop() && len(line) < maxText; i++ {
			line += " " + excerpt(lua.LVAsString(l.Get(i)))
		}
		in.log.Log(context.Background(), levels[int(n)], "message of a script", "text", excerpt(line[1:]))
	}
	return 0
}
