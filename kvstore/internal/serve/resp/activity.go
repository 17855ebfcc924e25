package resp

import (
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/slowlog"
)

// activity records what a connection does, for SLOWLOG and CLIENT LIST. Other clients read only its
// atomic fields. All times count from the start of the server.
type activity struct {
	// now is the last reading of the clock. Commands that arrive or end together share one, because
	// a reading for each would slow a pipeline down. outdated is set if much time may have passed since.
	now      time.Duration
	outdated bool
	// current is the start of the command that has no answer in the queue yet.
	current commandStart
	// arguments is the memory for the arguments of the commands in progress.
	arguments args

	// lastInput is the time.Duration at which commands last arrived.
	lastInput   atomic.Int64
	lastCommand atomic.Pointer[string]
	state       atomic.Pointer[connectionState]
}

// commandStart is what the slow log needs to know about a command when its answer is ready. A count
// of 0 stands for a command that was not executed.
type commandStart struct {
	at time.Duration
	// args are the first of count arguments. Their bytes are valid until the next read.
	args  args
	count int
}

// keptArguments is how many arguments an idle client keeps room for.
const keptArguments = 1024

func (c *client) readClock() {
	c.activity.now = time.Since(c.server.started)
	c.activity.outdated = false
}

// noteInput records that commands have arrived.
func (c *client) noteInput() {
	c.readClock()
	c.activity.lastInput.Store(int64(c.activity.now))
}

// noteStart records the start of a valid command. The answers of all earlier commands must be sent, or
// be in c.answers.
func (c *client) noteStart(cmd *row, a args) {
	activity := &c.activity
	activity.outdated = true
	if name := fullName(cmd, a); activity.lastCommand.Load() != name {
		activity.lastCommand.Store(name)
	}
	if c.transaction != nil && cmd.traits&immediate == 0 {
		return // it runs as a part of EXEC
	}
	if len(c.answers) == 0 {
		activity.forgetArguments()
	}
	first := len(activity.arguments)
	activity.arguments = append(activity.arguments, a[:min(len(a), slowlog.MaxArgs)]...)
	activity.current = commandStart{at: activity.now, args: activity.arguments[first:], count: len(a)}
}

// noteArguments records a command for [client.reportRefusal], but not for the slow log.
func (c *client) noteArguments(a args) {
	c.activity.current = commandStart{args: slices.Clone(a[:min(len(a), slowlog.MaxArgs)])}
}

// fullName returns the name of a command with that of its subcommand, as in "client|list".
func fullName(cmd *row, a args) *string {
	if cmd.run == nil || len(a) < 2 || subcommands[cmd.Name] == nil {
		return &cmd.Name
	}
	return new(cmd.Name + "|" + strings.ToLower(string(a[1])))
}

// takeStart returns the start of the current command, for its answer.
func (c *client) takeStart() commandStart {
	start := c.activity.current
	c.activity.current = commandStart{}
	return start
}

// noteEnd adds a command to the slow log if it has taken long. waited is set if the client has just
// waited for its answer. exec is the transaction of an EXEC.
func (c *client) noteEnd(start commandStart, exec *transaction, waited bool) {
	switch {
	case !c.caller.Answered.IsZero():
		c.activity.now = c.caller.Answered.Sub(c.server.started)
		c.activity.outdated = false
		c.caller.Answered = time.Time{}
	case waited || c.activity.outdated:
		c.readClock()
	}
	took := c.activity.now - start.at
	if start.count > 0 && c.server.slowLog.IsSlow(took) {
		c.logSlow(start, exec, took)
	}
}

// SetSlowRequest sets the time from which on a command enters the slow log. 0 turns the log off.
func (s *Server) SetSlowRequest(d time.Duration) { s.slowLog.SetThreshold(d) }

// logSlow adds a command of this client to the slow log. An EXEC gets its commands as arguments.
func (c *client) logSlow(start commandStart, exec *transaction, took time.Duration) {
	shown := slowlog.ShownArgs(start.args, start.count)
	if exec != nil {
		shown = slowlog.ShownTransaction(start.args[0], exec.commands)
	}
	c.server.slowLog.Add(&slowlog.Entry{
		Ended:   time.Now(),
		Took:    took,
		Args:    shown,
		Address: c.origin.remote,
		Name:    strings.Clone(shortName(c.name)),
		User:    c.user(),
	})
}

// slowLogCommand implements SLOWLOG.
func (c *client) slowLogCommand(a args) (reply, error) {
	return c.server.slowLog.Command(a, c.caller.Rights, c.viewer().seesCommandOf)
}

// noteIdle records that all commands which have arrived are answered.
func (c *client) noteIdle() {
	c.publishState()
	c.activity.forgetArguments()
	if cap(c.activity.arguments) > keptArguments {
		c.activity.arguments = nil
	}
}

// forgetArguments drops the references to the input, so that a large buffer can be freed.
func (a *activity) forgetArguments() {
	clear(a.arguments)
	a.arguments = a.arguments[:0]
}
