package resp

import (
	"errors"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/tracking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// features has the optional parts of a connection, and joins them to its loop. Each part is nil
// until the connection uses it, so for a plain command the join points only test pointers.
//
// Only the task of the connection uses these fields, except for mailbox. CLIENT LIST reads a
// [connectionState] instead.
type features struct {
	client *client

	pipeline *pipeline
	// transaction is set between MULTI and EXEC.
	transaction *transaction
	watcher     *watcher
	// tracker is set while CLIENT TRACKING is on.
	tracker *cacheTracker
	// mailbox has the invalidations that other connections redirect to this one. They create it
	// from their own goroutines, with [mailboxOf].
	mailbox       atomic.Pointer[tracking.Mailbox]
	publisher     *publisher
	subscriptions *subscriptions
	blocker       *blocker
	// redirector is set for a cluster client.
	redirector *redirector
}

// attachments are what the features keep with a [response] until it is sent.
type attachments struct {
	// request is set while a pipeline has yet to get the result from the store.
	request pipelinedRequest
	// exec is the transaction of an EXEC.
	exec *transaction
	// mayPublish is set for a command that may publish messages, until [publishAfter] has seen it.
	mayPublish bool
	// outgoing is the message of a PUBLISH.
	outgoing *outgoing
	// writes is set if client-side caching needs the outcome of the command's writes.
	writes *tracking.Writes
}

// The join points follow, in the order in which a command passes them.

// betweenCommands sends the invalidations and messages that wait. It also runs before the first
// command of a read, so a message precedes the reply to a PING that was sent after it.
//
// It sends nothing while responses are queued. An invalidation would overtake the value that it
// invalidates, and the client would keep that value in its cache.
func (f *features) betweenCommands() {
	if f.hasQueuedResponses() {
		return
	}
	if f.tracker != nil {
		f.tracker.pushInvalidations()
	}
	if mailbox := f.mailbox.Load(); mailbox != nil && mailbox.Waiting() {
		pushRedirected(f.client, mailbox)
	}
	if f.subscribed() && !f.client.quit {
		f.subscriptions.SendMessages()
	}
}

// commandScope tells [features.afterCommand] what [features.beforeCommand] has begun.
type commandScope struct {
	isLarge bool
	mapWait *mapWait
	// tracker is the one from before the command, which may turn tracking on or off.
	tracker *cacheTracker
	// exec is the transaction that the command executes.
	exec *transaction
}

// beforeCommand prepares the connection for a command, which has not been checked yet. cmd is nil
// if the command is unknown.
func (f *features) beforeCommand(cmd *row, a args) (scope commandScope) {
	c := f.client
	largeBytes := c.in.Owned()
	if f.transaction != nil && command.Is(a[0], "EXEC") {
		scope.exec = f.transaction
		largeBytes = f.transaction.largeBytes()
	}
	if largeBytes > 0 {
		scope.isLarge = true
		c.memory.beginLargeCommand(largeBytes)
	}
	if !c.server.hasMap() && needsMap(c, cmd, a) {
		scope.mapWait = awaitMap(c)
	}
	if f.tracker != nil {
		scope.tracker = f.tracker
		f.tracker.beginCommand(a, scope.exec)
	}
	return scope
}

// onReject aborts the transaction of a command that could not run, and returns the error for the
// client. cmd may be nil.
func (f *features) onReject(cmd *row, err error) error {
	if cmd != nil && cmd.Name == "exec" {
		discardTransaction(f.client)
		return refusal("EXECABORT Transaction discarded because of: " + err.Error())
	}
	if f.transaction != nil {
		f.transaction.abort()
	}
	return err
}

// errResponded is returned by a command that has called [client.respond] itself, or has no response.
var errResponded = errors.New("the command has responded itself")

// dispatch decides what kind of command a valid one is. It returns false for a plain command, which
// the caller then executes. It hands any other kind to its owner, and responds.
func (f *features) dispatch(cmd *row, a args) (taken bool) {
	c := f.client
	if f.redirector != nil {
		f.redirector.followMap()
	}
	var r reply
	var err error
	switch {
	case f.queuesInTransaction(cmd):
		r, err = f.transaction.queue(cmd, a)
	case cmd.Name == "wait":
		r, err = waitCommand(c, a)
	case cmd.run != nil:
		if cmd.traits&overtakes == 0 {
			f.drainPipeline()
		}
		r, err = cmd.run(c, a)
	case cmd.traits&blocks != 0 && c.server.opts.Blocking != nil:
		r, err = blockerOf(c).execute(cmd, a)
	case cmd.Keys.Apart && mayNeedParts(cmd, a):
		r, err = dispatchDivisible(c, cmd, a)
	case f.inPipeline():
		err = pipelineOf(c).addCommand(cmd, a)
	case cmd.runsScript():
		c.admit(a)
		err = executeScript(c, cmd, a)
	default:
		return false
	}
	if err != errResponded { //nolint:errorlint // it is never wrapped
		c.respond(response{reply: r, err: err})
	}
	return true
}

// onResponse queues the response to the current command if it cannot be sent yet, and reports
// whether it has. That is so if earlier responses are queued, or the command has yet to start.
func (f *features) onResponse(r *response) (queued bool) {
	if f.tracker != nil {
		r.attached.writes = f.tracker.takeWrites()
	}
	startsLater := r.attached.request.commands != nil || r.attached.outgoing != nil
	if !startsLater && !f.hasQueuedResponses() {
		return false
	}
	pipelineOf(f.client).enqueue(r)
	return true
}

// afterRequest publishes the messages of a request, once it and all earlier ones have ended.
func (f *features) afterRequest(r *response) {
	if r.attached.mayPublish {
		publishAfter(f.client, r)
	}
	if f.publisher != nil {
		f.publisher.complete(r)
	}
}

// beforeReply sees each reply just before it is encoded. An error has become a reply by then.
func (f *features) beforeReply(r *response) {
	if r.attached.writes != nil {
		r.attached.writes.End(r.reply)
	}
	if r.reply.Kind == message.Error && redisWouldExecute(r.reply) {
		reportUnsupported(f.client, r)
	}
}

// afterCommand ends what [features.beforeCommand] has begun, in reverse order.
func (f *features) afterCommand(scope commandScope, a args) {
	if scope.tracker != nil {
		scope.tracker.endCommand(a)
	}
	if scope.exec != nil && f.tracker != nil {
		f.tracker.endTransaction(scope.exec)
	}
	if scope.mapWait != nil {
		scope.mapWait.endCommand()
	}
	if scope.isLarge {
		f.client.memory.endLargeCommand()
	}
}

// awaitMoreCommands is called when the input buffer has no complete command left. It reports
// whether a pipeline has read more input.
func (f *features) awaitMoreCommands() bool { return f.pipeline != nil && f.pipeline.awaitRest() }

// beforeFlush completes all commands that have arrived, before the connection waits for more.
func (f *features) beforeFlush() {
	if f.pipeline != nil {
		f.pipeline.drain()
		f.pipeline.shrink()
	}
	if c := f.client; c.caller.NeedsPermit { // a transaction or a script has announced messages
		c.server.opts.Broker.EndRequests(&c.caller)
	}
}

// The next methods pass on the events in the life of a connection.

// onLogin applies the permissions of a new session.
func (f *features) onLogin(session Session) {
	if f.tracker != nil {
		f.tracker.keys.SetPermissions(session)
	}
	f.subscriptions.SetPermissions(session)
}

// onReset ends the transaction, the watches, tracking and the subscriptions.
func (f *features) onReset() {
	discardTransaction(f.client)
	if f.tracker != nil {
		f.tracker.stop()
	}
	f.subscriptions.Clear()
}

// onClose releases what the features hold, after the connection has ended.
func (f *features) onClose() {
	if f.tracker != nil {
		f.tracker.invalidateTarget()
	}
	f.onReset()
	mailboxOf(f.client).Close() // it must exist, or another connection could still create an open one
}

// The remaining methods are for code that must not care whether a feature is in use.

// inPipeline reports whether other commands have arrived with the current one, and it may run
// together with them.
func (f *features) inPipeline() bool {
	hasOthers := f.client.in.More() || f.hasQueuedResponses()
	return hasOthers && !f.client.memory.inLargeCommand
}

func (f *features) hasQueuedResponses() bool { return f.pipeline != nil && !f.pipeline.empty() }

// drainPipeline is a barrier: it returns when all earlier commands have run, and their responses
// are encoded.
func (f *features) drainPipeline() {
	if f.pipeline != nil {
		f.pipeline.drain()
	}
}

// queuesInTransaction reports whether a command runs only later, as a part of EXEC.
func (f *features) queuesInTransaction(cmd *row) bool {
	return f.transaction != nil && cmd.traits&immediate == 0
}

// transactionMemory returns the memory of the commands since MULTI, in bytes.
func (f *features) transactionMemory() int {
	if f.transaction == nil {
		return 0
	}
	return f.transaction.memory
}

// memory returns the memory of the transaction and of the watched keys, in bytes.
func (f *features) memory() int {
	bytes := f.transactionMemory()
	if f.watcher != nil {
		bytes += f.watcher.memory()
	}
	return bytes
}

func (f *features) subscribed() bool { return f.subscriptions != nil && f.subscriptions.Active() }

// onlySubscribes reports whether the client could not tell an ordinary reply from a message. That
// is so for a subscriber in version 2 of the protocol.
func (f *features) onlySubscribes() bool { return f.subscribed() && !f.client.out.version3 }

// mayStaySilent reports whether the connection is in use even if it sends no commands.
func (f *features) mayStaySilent() bool { return f.subscribed() || f.trackingTarget() > 0 }

// trackingTarget returns the ID of the connection that gets this one's invalidations, as CLIENT
// GETREDIR does: 0 for the connection itself, and -1 without tracking.
func (f *features) trackingTarget() int64 {
	if f.tracker == nil {
		return -1
	}
	return f.tracker.targetID()
}

// describe fills in what CLIENT LIST shows about the features.
func (f *features) describe(state *connectionState) {
	state.redirection = f.trackingTarget()
	state.queued = -1
	if f.transaction != nil {
		state.queued = len(f.transaction.commands)
	}
	if f.subscriptions != nil {
		state.subscriptions = f.subscriptions.Counts()
	}
}
