package resp

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/tracking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// cacheTracker is the state of a connection with client-side caching, which CLIENT TRACKING turns on.
// It records the keys that the client reads, and pushes an invalidation when one of them changes.
type cacheTracker struct {
	client *client
	// keys has the options, the tracked keys and their pending invalidations.
	keys *tracking.Client
	// caching is set by CLIENT CACHING, for the next command or transaction.
	caching bool
	// writes are those of the current command, until its response takes them.
	writes *tracking.Writes
	// target is set if the invalidations go to another connection. orphaned is set after its end.
	target   *tracking.Mailbox
	orphaned bool
}

// setTracking implements CLIENT TRACKING ON|OFF [REDIRECT id] [BCAST] [PREFIX prefix]... [OPTIN] [OPTOUT] [NOLOOP].
func setTracking(c *client, state []byte, options args) error {
	t := c.features.tracker
	o, err := tracking.ParseOptions(options)
	switch {
	case err != nil:
		return err
	case command.Is(state, "OFF"):
		if t != nil {
			t.stop()
		}
		return nil
	case !command.Is(state, "ON"):
		return command.ErrSyntax
	case !c.out.version3 && o.Redirect == nil:
		return refusal(command.Unsupported + "CLIENT TRACKING needs version 3 of the protocol for its invalidations: send HELLO 3 first")
	}
	target, err := findTarget(c, o.Redirect)
	if err != nil {
		return err
	}
	var earlier *tracking.Options
	if t != nil {
		earlier = new(t.keys.Options())
	}
	o, err = o.After(earlier)
	if err != nil {
		return err
	}
	if t == nil {
		conn := tracking.Conn{Task: c.caller.Task, Wake: c.conn.interrupt, Close: func() { c.conn.raw.Close() }}
		t = &cacheTracker{client: c, keys: c.server.tracker.NewClient(conn, c.session)}
		c.features.tracker = t
	}
	t.keys.SetOptions(o)
	t.target = target
	t.orphaned = false
	c.conn.chooseIdleTimeout()
	return nil
}

// findTarget returns the mailbox of the connection with an ID, or nil without an ID. It finds only
// those that the client sees in CLIENT LIST.
func findTarget(c *client, id *int64) (*tracking.Mailbox, error) {
	if id == nil {
		return nil, nil
	}
	c.activity.publishState()
	for _, other := range c.server.allClients() {
		if other.id == *id && viewerOf(c).seesConnectionOf(userOf(other.activity.state.Load().session)) {
			return mailboxOf(other), nil
		}
	}
	return nil, refusal("ERR The client ID you want redirect to does not exist")
}

// mailboxOf returns the mailbox of a client, and creates it on first use. Any goroutine may call it.
func mailboxOf(c *client) *tracking.Mailbox {
	c.features.mailbox.CompareAndSwap(nil, &tracking.Mailbox{Wake: c.conn.interrupt})
	return c.features.mailbox.Load()
}

// stop turns tracking off.
func (t *cacheTracker) stop() {
	t.keys.Close()
	t.client.features.tracker = nil
	t.client.conn.chooseIdleTimeout()
}

// invalidateTarget invalidates all keys on the connection to which this one redirects. It is called
// when this connection ends, which the other one may not notice.
func (t *cacheTracker) invalidateTarget() {
	if t.target != nil {
		t.target.Put(nil, true)
	}
}

// setCaching implements CLIENT CACHING YES|NO. t may be nil.
func (t *cacheTracker) setCaching(choice []byte) error {
	yes := command.Is(choice, "YES")
	no := command.Is(choice, "NO")
	switch {
	case t == nil:
		return refusal("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	case yes && !t.keys.Options().OptIn:
		return refusal("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	case no && !t.keys.Options().OptOut:
		return refusal("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
	case !yes && !no:
		return command.ErrSyntax
	}
	t.caching = true
	return nil
}

// targetID returns the ID of the connection that gets the invalidations, or 0 for this one.
func (t *cacheTracker) targetID() int64 {
	if t.target == nil {
		return 0
	}
	return *t.keys.Options().Redirect
}

// info implements CLIENT TRACKINGINFO. t may be nil.
func (t *cacheTracker) info() reply {
	var o tracking.Options
	target := int64(-1)
	if t != nil {
		o = t.keys.Options()
		target = t.targetID()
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
	return mapOf("flags", flags, "redirect", message.Number(target), "prefixes", prefixes)
}

// beginCommand tracks the keys of a command before it runs. The commands of a transaction are tracked
// at its EXEC, for which exec is set.
func (t *cacheTracker) beginCommand(a args, exec *transaction) {
	switch {
	case exec != nil && !exec.aborted:
		t.track(exec.commands, true)
	case t.client.features.transaction == nil:
		t.track([]args{a}, false)
	}
}

// takeWrites removes and returns the writes of the current command, or nil.
func (t *cacheTracker) takeWrites() *tracking.Writes {
	writes := t.writes
	t.writes = nil
	return writes
}

// endCommand ends the effect of CLIENT CACHING, which lasts for one command or transaction.
func (t *cacheTracker) endCommand(a args) {
	if t.client.features.transaction == nil && !command.Is(a[0], "CLIENT") {
		t.caching = false
	}
}

// endTransaction invalidates the whole cache if a transaction has changed the options of tracking
// before it used keys. Those keys were tracked with the earlier options.
func (t *cacheTracker) endTransaction(exec *transaction) {
	if !exec.aborted && setsTracking(exec.commands) {
		t.keys.Flush()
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

// track records which keys a request is about to read and write. A panic ends the
// connection, so that the client drops its cache.
func (t *cacheTracker) track(commands []args, transaction bool) {
	c := t.client
	defer func() {
		if value := recover(); value != nil {
			_ = c.server.opts.Recovered(value) // no command gets the error
			c.quit = true
		}
	}()
	o := t.keys.Options()
	caching := t.caching
	for i, a := range commands {
		cmd := command.Find(c.server.commands, a[0])
		if cmd == nil || cmd.checkArgs(a) != nil {
			continue
		}
		switch {
		case cmd.Name == "flushall" || cmd.Name == "flushdb":
			if c.server.opts.AllowFlush {
				t.keys.Flush()
			}
		case cmd.run != nil:
			if setsCaching(a, o) {
				caching = true
			}
		case cmd.Writes() && cmd.Op != command.OpScript: // a script may also read its keys
			if !t.keys.NeedsWrites() {
				continue
			}
			if t.writes == nil {
				t.writes = t.keys.NewWrites(transaction)
			}
			t.writes.Add(i, &cmd.Spec, a)
		case tracksReads(o, caching):
			t.keys.Read(cmd.KeysOf(a))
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
func (t *cacheTracker) pushInvalidations() {
	c := t.client
	keys, all := t.keys.Take()
	if len(keys) == 0 && !all {
		return
	}
	switch {
	case t.target != nil:
		t.redirect(keys, all)
	case !c.out.version3: // the client has sent HELLO 2
		c.quit = true
	case all:
		c.out.invalidate(nil)
	case t.keys.Options().Broadcast:
		c.out.invalidate(keys)
	default:
		for i := range keys {
			c.out.invalidate(keys[i : i+1])
		}
	}
}

// redirect passes invalidations to the target. If that has ended, it tells a client that can read pushes.
func (t *cacheTracker) redirect(keys []string, all bool) {
	c := t.client
	t.orphaned = !t.target.Put(keys, all)
	if t.orphaned && c.out.version3 {
		c.out.encodePush(replyOf("tracking-redir-broken", message.Number(t.targetID())).Items)
	}
}

// pushRedirected sends the invalidations that have been redirected to this connection. As in Redis, a
// connection in version 2 gets them only while it has a subscription.
func pushRedirected(c *client, mailbox *tracking.Mailbox) {
	keys, all := mailbox.Take()
	if len(keys) == 0 && !all {
		return
	}
	switch {
	case c.out.version3:
		c.out.invalidate(keys)
	case c.features.subscribed():
		c.out.encodeInvalidation(keys, "message", pubsub.Invalidations)
	}
}
