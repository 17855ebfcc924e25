package resp

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/tracking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// tracked is the state of a connection with CLIENT TRACKING.
type tracked struct {
	*tracking.Client
	// caching is set by CLIENT CACHING, for the next command or transaction.
	caching bool
	// writes are those of the current command, until its answer is queued.
	writes *tracking.Writes
	// target is set if the invalidations go to another connection. orphaned is set after its end.
	target   *tracking.Mailbox
	orphaned bool
}

// setTracking implements CLIENT TRACKING ON|OFF [REDIRECT id] [BCAST] [PREFIX prefix]... [OPTIN] [OPTOUT] [NOLOOP].
func (c *client) setTracking(state []byte, options args) error {
	o, err := tracking.ParseOptions(options)
	switch {
	case err != nil:
		return err
	case command.Is(state, "OFF"):
		c.stopTracking()
		return nil
	case !command.Is(state, "ON"):
		return command.ErrSyntax
	case !c.version3 && o.Redirect == nil:
		return refusal("ERR CLIENT TRACKING needs version 3 of the protocol for its invalidations: send HELLO 3 first")
	}
	target, err := c.findTarget(o.Redirect)
	if err != nil {
		return err
	}
	var earlier *tracking.Options
	if c.tracking != nil {
		earlier = new(c.tracking.Options())
	}
	o, err = o.After(earlier)
	if err != nil {
		return err
	}
	if c.tracking == nil {
		conn := tracking.Conn{Task: c.caller.Task, Wake: c.conn.interrupt, Close: func() { c.conn.raw.Close() }}
		c.tracking = &tracked{Client: c.server.tracker.NewClient(conn, c.session)}
	}
	c.tracking.SetOptions(o)
	c.tracking.target = target
	c.tracking.orphaned = false
	c.chooseIdleTimeout()
	return nil
}

// findTarget returns the mailbox of the connection with an ID, or nil without an ID. It finds only
// those that the client sees in CLIENT LIST.
func (c *client) findTarget(id *int64) (*tracking.Mailbox, error) {
	if id == nil {
		return nil, nil
	}
	c.publishState()
	for _, other := range c.server.allClients() {
		if other.id == *id && c.viewer().seesConnectionOf(userOf(other.activity.state.Load().session)) {
			return &other.redirected, nil
		}
	}
	return nil, refusal("ERR The client ID you want redirect to does not exist")
}

func (c *client) stopTracking() {
	if c.tracking != nil {
		c.tracking.Close()
		c.tracking = nil
		c.chooseIdleTimeout()
	}
}

// abandonCache invalidates all keys on the connection to which this one has redirected, because that may
// not notice the end of this one.
func (c *client) abandonCache() {
	if t := c.tracking; t != nil && t.target != nil {
		t.target.Put(nil, true)
	}
}

// setCaching implements CLIENT CACHING YES|NO.
func (c *client) setCaching(choice []byte) error {
	t := c.tracking
	yes := command.Is(choice, "YES")
	no := command.Is(choice, "NO")
	switch {
	case t == nil:
		return refusal("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	case yes && !t.Options().OptIn:
		return refusal("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	case no && !t.Options().OptOut:
		return refusal("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
	case !yes && !no:
		return command.ErrSyntax
	}
	c.tracking.caching = true
	return nil
}

// redirection implements CLIENT GETREDIR. 0 stands for the connection itself.
func (c *client) redirection() int64 {
	switch {
	case c.tracking == nil:
		return -1
	case c.tracking.target == nil:
		return 0
	default:
		return *c.tracking.Options().Redirect
	}
}

// trackingInfo implements CLIENT TRACKINGINFO.
func (c *client) trackingInfo() reply {
	var o tracking.Options
	t := c.tracking
	if t != nil {
		o = t.Options()
	}
	flags := reply{Kind: message.Set}
	addFlag := func(name string, set bool) {
		if set {
			flags.Items = append(flags.Items, message.Value(name))
		}
	}
	addFlag("off", t == nil)
	addFlag("on", t != nil)
	addFlag("bcast", o.Broadcast)
	addFlag("optin", o.OptIn)
	addFlag("caching-yes", o.OptIn && t.caching)
	addFlag("optout", o.OptOut)
	addFlag("caching-no", o.OptOut && t.caching)
	addFlag("noloop", o.NoLoop)
	addFlag("broken_redirect", t != nil && t.orphaned)
	prefixes := message.List()
	for _, prefix := range o.Prefixes {
		prefixes.Items = append(prefixes.Items, message.Value(prefix))
	}
	return mapOf("flags", flags, "redirect", message.Number(c.redirection()), "prefixes", prefixes)
}

// executeTracked executes a command, and keeps the client's cache in step with it.
func (c *client) executeTracked(a args) {
	// The command may change both.
	t := c.tracking
	multi := c.transaction
	if t == nil && multi == nil {
		c.execute(a)
		return
	}
	executes := multi != nil && !multi.broken && command.Is(a[0], "EXEC")
	switch {
	case t != nil && executes:
		c.track(multi.commands, true)
	case t != nil && multi == nil:
		c.track([]args{a}, false)
	}
	c.execute(a)
	if t != nil && c.transaction == nil && !command.Is(a[0], "CLIENT") {
		t.caching = false
	}
	if executes && c.tracking != nil && !multi.broken && setsTracking(multi.commands) {
		c.tracking.Flush() // the reads of the transaction ran with the earlier options
	}
}

func isSubcommand(a args, name string) bool {
	return len(a) > 1 && command.Is(a[0], "CLIENT") && command.Is(a[1], name)
}

// setsTracking reports whether a command on keys follows CLIENT TRACKING.
func setsTracking(commands []args) bool {
	seen := false
	for _, a := range commands {
		if isSubcommand(a, "TRACKING") {
			seen = true
		}
		if seen && command.Lookup(a[0]) != nil {
			return true
		}
	}
	return false
}

// track tells the tracker which keys a request is about to read and write. A panic ends the
// connection, so that the client drops its cache.
func (c *client) track(commands []args, transaction bool) {
	defer func() {
		if value := recover(); value != nil {
			_ = c.server.opts.Recovered(value) // no command gets the error
			c.quit = true
		}
	}()
	t := c.tracking
	o := t.Options()
	caching := t.caching
	for i, a := range commands {
		cmd := command.Find(c.server.commands, a[0])
		if cmd == nil || cmd.checkArgs(a) != nil {
			continue
		}
		switch {
		case cmd.Name == "flushall" || cmd.Name == "flushdb":
			if c.server.opts.AllowFlush {
				t.Flush()
			}
		case cmd.run != nil:
			if setsCaching(a, o) {
				caching = true
			}
		case cmd.Writes() && cmd.Op != command.OpScript: // a script may also read its keys
			if !t.NeedsWrites() {
				continue
			}
			if t.writes == nil {
				t.writes = t.NewWrites(transaction)
			}
			t.writes.Add(i, &cmd.Spec, a)
		case tracksReads(o, caching):
			t.Read(cmd.KeysOf(a))
		}
	}
}

// setsCaching reports whether a command is a CLIENT CACHING that the options allow.
func setsCaching(a args, o tracking.Options) bool {
	if !isSubcommand(a, "CACHING") {
		return false
	}
	return o.OptIn && command.Is(a[2], "YES") || o.OptOut && command.Is(a[2], "NO")
}

// tracksReads reports whether the keys of a read are remembered. caching is set after CLIENT CACHING.
func tracksReads(o tracking.Options, caching bool) bool {
	switch {
	case o.Broadcast, o.OptIn && !caching, o.OptOut && caching:
		return false
	default:
		return true
	}
}

// pushInvalidations sends the invalidations for the connection's own reads.
func (c *client) pushInvalidations() {
	keys, all := c.tracking.Take()
	if len(keys) == 0 && !all {
		return
	}
	switch {
	case c.tracking.target != nil:
		c.redirect(keys, all)
	case !c.version3: // the client has sent HELLO 2
		c.quit = true
	case all:
		c.invalidate(nil)
	case c.tracking.Options().Broadcast:
		c.invalidate(keys)
	default:
		for i := range keys {
			c.invalidate(keys[i : i+1])
		}
	}
}

// redirect passes invalidations to the target. If that has ended, it tells a client that can read pushes.
func (c *client) redirect(keys []string, all bool) {
	t := c.tracking
	t.orphaned = !t.target.Put(keys, all)
	if t.orphaned && c.version3 {
		c.encodePush(replyOf("tracking-redir-broken", message.Number(c.redirection())).Items)
	}
}

// pushRedirected sends the invalidations that have been redirected to this connection. As in Redis, a
// connection in version 2 gets them only while it has a subscription.
func (c *client) pushRedirected() {
	keys, all := c.redirected.Take()
	if len(keys) == 0 && !all {
		return
	}
	switch {
	case c.version3:
		c.invalidate(keys)
	case c.subscriptions.Active():
		c.encodeInvalidation(keys, "message", pubsub.Invalidations)
	}
}

// invalidate sends the invalidation of some keys. Without keys, it invalidates all.
func (c *client) invalidate(keys []string) { c.encodeInvalidation(keys, "invalidate") }
