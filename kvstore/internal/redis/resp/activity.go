package resp

import (
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// activity records what a connection does, and times its commands for its [clients.Meter]. Other
// clients read only origin and the atomic fields. All times count from the start of the server.
type activity struct {
	client *client
	origin origin

	// now is the last reading of the clock. Commands that arrive or end together share one, because
	// a reading for each would slow a pipeline down. outdated is set if much time may have passed since.
	now      time.Duration
	outdated bool
	// current is the start of the command that has no response yet.
	current commandStart
	// inputDelay is how long the command that is arriving has waited for memory.
	inputDelay time.Duration
	// arguments is the memory for the arguments of the commands in progress.
	arguments args

	// lastInput is the time.Duration at which commands last arrived.
	lastInput   atomic.Int64
	lastCommand atomic.Pointer[string]
	state       atomic.Pointer[connectionState]
}

// commandStart is what [activity.noteEnd] needs to know about a command when its response is ready.
type commandStart struct {
	// cmd is nil for a command that was not executed.
	cmd *row
	at  time.Duration
	// args are the first of count arguments. Their bytes are valid until the next read.
	args  args
	count int
	// bytes is the size of all arguments.
	bytes int
	// blocked is set for a command that has waited on purpose, such as BLPOP.
	blocked bool
}

// keptArguments is how many arguments an idle client keeps room for.
const keptArguments = 1024

func (act *activity) readClock() {
	act.now = time.Since(act.client.server.started)
	act.outdated = false
}

// expireClock records that the connection may have waited since the last reading of the clock.
func (act *activity) expireClock() { act.outdated = true }

// notePause records that the connection has waited for its client. That time counts for no command.
func (act *activity) notePause() {
	act.readClock()
	act.client.meter.SkipTo(act.now)
}

// noteInput records that commands have arrived.
func (act *activity) noteInput() {
	c := act.client
	act.notePause()
	act.lastInput.Store(int64(act.now))
	c.meter.Trace.SetDetail(c.server.opts.Clients.Detail())
}

// noteStart records the start of a valid command. The responses to all earlier commands must be sent
// or queued.
func (act *activity) noteStart(cmd *row, a args) {
	act.outdated = true
	if name := fullName(cmd, a); act.lastCommand.Load() != name {
		act.lastCommand.Store(name)
	}
	c := act.client
	size := sizeOf(a)
	c.meter.Usage.Received += int64(size)
	if c.features.queuesInTransaction(cmd) {
		return // it runs as a part of EXEC
	}
	if !c.features.hasQueuedResponses() {
		act.forgetArguments()
		c.meter.Trace.Reset()
	}
	first := len(act.arguments)
	act.arguments = append(act.arguments, a[:min(len(a), MaxSlowArgs)]...)
	act.current = commandStart{cmd: cmd, at: act.now, args: act.arguments[first:], count: len(a), bytes: size}
	if act.inputDelay > 0 {
		act.addInputDelay()
	}
}

// addInputDelay counts the current command from before its waits for memory.
func (act *activity) addInputDelay() {
	act.current.at -= act.inputDelay
	act.client.meter.AddDelay(act.inputDelay)
	act.inputDelay = 0
}

// noteBlocked records that a command begins to wait on purpose. All earlier commands must have ended.
func (act *activity) noteBlocked(start commandStart) {
	start.args = slices.Clone(start.args)
	start.blocked = true
	act.current = start
	act.publishState()
	act.client.meter.Trace.Reset()
	act.client.meter.Flush(act.client.sender())
}

// noteArguments records a command that was not executed, for [countRejection].
func (act *activity) noteArguments(a args) {
	act.current = commandStart{args: slices.Clone(a[:min(len(a), MaxSlowArgs)])}
}

// fullName returns the name of a command with that of its subcommand, as in "client|list".
func fullName(cmd *row, a args) *string {
	if cmd.run == nil || len(a) < 2 || subcommands[cmd.Name] == nil {
		return &cmd.Name
	}
	return new(cmd.Name + "|" + strings.ToLower(string(a[1])))
}

// takeStart returns the start of the current command, for its response.
func (act *activity) takeStart() commandStart {
	start := act.current
	act.current = commandStart{}
	return start
}

// noteEnd passes a command that has its response to the meter.
func (act *activity) noteEnd(r *response) {
	c := act.client
	switch {
	case !c.caller.RespondedAt.IsZero():
		act.now = c.caller.RespondedAt.Sub(c.server.started)
		act.outdated = false
		c.caller.RespondedAt = time.Time{}
	case act.outdated:
		act.readClock()
	}
	switch {
	case r.start.cmd == nil:
	case r.start.blocked:
		act.notePause()
		act.count(r, c.meter.Trace.Total())
	default:
		act.count(r, act.now-r.start.at)
	}
}

// noteIdle records that all commands which have arrived have their replies.
func (act *activity) noteIdle() {
	act.publishState()
	act.forgetArguments()
	if cap(act.arguments) > keptArguments {
		act.arguments = nil
	}
}

// forgetArguments drops the references to the input, so that a large buffer can be freed.
func (act *activity) forgetArguments() {
	clear(act.arguments)
	act.arguments = act.arguments[:0]
}

// noteOpen records a new connection, before other clients can see it.
func (act *activity) noteOpen(conn net.Conn) {
	act.noteInput()
	act.origin = origin{remote: conn.RemoteAddr().String(), local: conn.LocalAddr().String(), opened: act.now}
	act.lastCommand.Store(new("NULL"))
	act.publishState()
}

// publishState shows other clients the current state of the connection.
func (act *activity) publishState() {
	c := act.client
	state := connectionState{
		name:     shortName(c.name),
		library:  c.library,
		session:  c.session,
		userName: c.userName,
		database: c.caller.Database,
		version3: c.out.version3,
	}
	c.features.describe(&state)
	if published := act.state.Load(); published == nil || *published != state {
		act.state.Store(new(state))
	}
}
