package script

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// callSteps is the work of a command.
	callSteps = 32
	// maxText limits the text of an error, and of a line in the log.
	maxText = 1 << 10
)

// interpreter is a machine with the library redis.
type interpreter struct {
	*sandbox.Machine
	log *slog.Logger

	// job and its script are those that run. version3 is set by redis.setresp.
	job      *job
	script   *command.Script
	version3 bool
	// charged is how much of the script's writes has been charged as memory.
	charged   int
	allowance allowance
	progress  progress
}

// logged limits the lines that the scripts of this process write.
var logged = rate.NewLimiter(rate.Every(time.Second), 10)

var constants = map[string]sandbox.Value{
	"LOG_DEBUG":         sandbox.Number(0),
	"LOG_VERBOSE":       sandbox.Number(1),
	"LOG_NOTICE":        sandbox.Number(2),
	"LOG_WARNING":       sandbox.Number(3),
	"REPL_NONE":         sandbox.Number(0),
	"REPL_AOF":          sandbox.Number(1),
	"REPL_SLAVE":        sandbox.Number(2),
	"REPL_REPLICA":      sandbox.Number(2),
	"REPL_ALL":          sandbox.Number(3),
	"REDIS_VERSION":     sandbox.String("7.4.0"),
	"REDIS_VERSION_NUM": sandbox.Number(0x070400),
}

func newInterpreter(log *slog.Logger) *interpreter {
	in := &interpreter{Machine: sandbox.New(), log: log, progress: newProgress()}
	InstallExtensions(in.Machine)
	redis := in.Install("redis", sandbox.Library{
		"call":         in.call,
		"pcall":        in.protectedCall,
		"error_reply":  in.errorReply,
		"status_reply": in.statusReply,
		"sha1hex":      in.digest,
		"log":          in.writeLog,
		"setresp":      in.setVersion,
		// Effects are always replicated.
		"replicate_commands": func(f *sandbox.Frame) int { return f.Push(sandbox.Bool(true)) },
		"set_repl":           func(*sandbox.Frame) int { return 0 },
		// No debugger is ever attached.
		"breakpoint": func(f *sandbox.Frame) int { return f.Push(sandbox.Bool(false)) },
		"debug":      func(*sandbox.Frame) int { return 0 },
	})
	for name, value := range constants {
		in.Set(redis, sandbox.String(name), value)
	}
	in.SetGlobal("server", redis) // its name in Valkey
	return in
}

// run runs a script. Its work may extend the deadline in limits until latest. Its errors are the limits
// of the sandbox, or of package api.
func (in *interpreter) run(limits sandbox.Limits, latest time.Time, j *job) (r message.Reply, err error) {
	p, s := j.program, j.script
	in.job = j
	in.script = s
	in.version3 = false
	in.charged = 0
	in.allowance = allowance{end: limits.Deadline, latest: latest}
	in.progress.forget()
	j.begin()
	err = in.Run(limits, s.Seed, func() {
		in.SetGlobal("KEYS", in.list(s.Keys))
		in.SetGlobal("ARGV", in.list(s.Args))
		result := in.Call(p.Program)
		if !s.Incomplete() {
			r = in.answer(result)
		}
	})
	in.job = nil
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
		text = "ERR " + excerpt(f.Error())
	}
	e := command.ScriptError("%s script: %s, on @%s:%d.", excerpt(text), p.digest, chunkName, f.Line)
	if text == readOnlyText && !p.readOnly {
		e = e.With("reason", command.ReasonReadOnly)
	}
	return e
}

func excerpt(text string) string { return text[:min(len(text), maxText)] }

// fail raises an error as the library redis does. It does not return.
func (in *interpreter) fail(text string) {
	in.Throw(in.tagged("err", sandbox.String(text)))
}

func (in *interpreter) call(f *sandbox.Frame) int {
	r := in.execute(f)
	if r.Kind == message.Error {
		in.fail(string(r.Bytes))
	}
	return f.Push(in.value(&r))
}

func (in *interpreter) protectedCall(f *sandbox.Frame) int {
	r := in.execute(f)
	return f.Push(in.value(&r))
}

// execute executes the command in the arguments.
func (in *interpreter) execute(f *sandbox.Frame) message.Reply {
	if f.Count() == 0 {
		return failure("ERR Please specify at least one argument for this redis lib call")
	}
	args := make(message.Args, f.Count())
	size := 0
	for i := range args {
		var text string
		switch v := f.Get(i + 1).(type) {
		case sandbox.String:
			text = string(v)
		case sandbox.Number:
			text = sandbox.NumberArgument(float64(v))
		default:
			return failure("ERR Lua redis lib command arguments must be strings or integers")
		}
		size += len(text)
		if size > in.script.Limits().Arguments {
			e := api.Errorf(api.CodeTooLarge, "the script calls a command with more than %d bytes, and has written nothing", in.script.Limits().Arguments)
			in.Abort(message.ExplainLimit(in.script.Limits(), e, size, limits.Large.Arguments))
		}
		args[i] = []byte(text)
	}
	in.Step(callSteps + len(args) + size>>10)
	r := in.send(args, size)
	if r.Kind != message.Integer || f.DropsResults() {
		return r
	}
	if target, ok := pubsub.TargetOf(args); ok {
		return in.receivers(target)
	}
	return r
}

// send passes a command with arguments of some bytes to the store. It charges the memory of the writes,
// and earns the time for the work.
func (in *interpreter) send(args message.Args, bytes int) message.Reply {
	before := in.job.written()
	start := time.Now()
	r, err := in.job.call(args)
	if err != nil {
		in.Abort(err)
	}

	written := in.job.written()
	if written != before {
		in.progress.forget()
	}
	if written != before || in.progress.isNew(args) {
		work := callBytes + bytes + message.Size(r)
		in.earn(time.Since(start))
		in.earnFor(work)
		if err := in.job.countWork(work); err != nil {
			in.Abort(err)
		}
	}
	if written > in.charged {
		in.Charge(written - in.charged)
		in.charged = written
	}
	return r
}

const wrongArguments = "ERR wrong number or type of arguments"

func (in *interpreter) errorReply(f *sandbox.Frame) int {
	text, ok := f.Get(1).(sandbox.String)
	if !ok || f.Count() != 1 {
		text = wrongArguments
	}
	coded := strings.TrimPrefix(excerpt(string(text)), "-")
	if !strings.Contains(coded, " ") {
		coded = "ERR " + coded
	}
	return f.Push(in.tagged("err", in.String([]byte(strings.TrimRight(coded, "\r\n")))))
}

func (in *interpreter) statusReply(f *sandbox.Frame) int {
	if _, ok := f.Get(1).(sandbox.String); !ok || f.Count() != 1 {
		return f.Push(in.tagged("err", sandbox.String(wrongArguments)))
	}
	return f.Push(in.tagged("ok", f.Get(1)))
}

func (in *interpreter) digest(f *sandbox.Frame) int {
	if f.Count() != 1 {
		in.fail("ERR wrong number of arguments")
	}
	text, _ := sandbox.ToText(f.Get(1)) // other values count as empty
	in.Step(len(text) / sandbox.BytesPerStep)
	return f.Push(in.String([]byte(digestOf(unsafe.Slice(unsafe.StringData(text), len(text))))))
}

func (in *interpreter) setVersion(f *sandbox.Frame) int {
	version, _ := sandbox.ToNumber(f.Get(1))
	if version != 2 && version != 3 {
		in.fail("ERR RESP version must be 2 or 3.")
	}
	in.version3 = version == 3
	return 0
}

func (in *interpreter) writeLog(f *sandbox.Frame) int {
	levels := []slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
	n, ok := f.Get(1).(sandbox.Number)
	switch {
	case f.Count() < 2:
		in.fail("ERR redis.log() requires two arguments or more.")
	case !ok:
		in.fail("ERR First argument must be a number (log level).")
	case int(n) < 0 || int(n) >= len(levels):
		in.fail("ERR Invalid debug level.")
	}
	level := levels[int(n)]
	if !in.log.Enabled(context.Background(), level) || !logged.Allow() {
		return 0
	}
	line := ""
	for i := 2; i <= f.Count() && len(line) < maxText; i++ {
		text, _ := sandbox.ToText(f.Get(i))
		line += " " + excerpt(text)
	}
	in.log.Log(context.Background(), level, "message of a script", "text", excerpt(line[1:]))
	return 0
}
