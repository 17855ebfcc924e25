package resp

import (
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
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
}

// setTracking implements CLIENT TRACKING ON|OFF [BCAST] [PREFIX prefix]... [OPTIN] [OPTOUT] [NOLOOP].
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
	case !c.version3:
		return refusal("ERR CLIENT TRACKING needs version 3 of the protocol for its invalidations: send HELLO 3 first")
	}
	var earlier *tracking.Options
	if c.tracking != nil {
		earlier = new(c.tracking.Options())
	}
	if o, err = o.After(earlier); err != nil {
		return err
	}
	if c.tracking == nil {
		conn := tracking.Conn{Task: c.caller.Task, Wake: c.conn.interrupt, Close: func() { c.conn.raw.Close() }}
		c.tracking = &tracked{Client: c.server.tracker.NewClient(conn, c.session)}
	}
	c.tracking.SetOptions(o)
	return nil
}

func (c *client) stopTracking() {
	if c.tracking != nil {
		c.tracking.Close()
		c.tracking = nil
	}
}

// setCaching implements CLIENT CACHING YES|NO.
func (c *client) setCaching(choice []byte) error {
	switch t, yes, no := c.tracking, command.Is(choice, "YES"), command.Is(choice, "NO"); {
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
func (c *client) redirection() int {
	if c.tracking == nil {
		return -1
	}
	return 0
}

// trackingInfo implements CLIENT TRACKINGINFO.
func (c *client) trackingInfo() reply {
	var o tracking.Options
	t := c.tracking
	if t != nil {
		o = t.Options()
	}
	flags, prefixes := reply{Kind: message.Set}, message.List()
	for _, flag := range []struct {
		name string
		set  bool
	}{
		{"off", t == nil}, {"on", t != nil}, {"bcast", o.Broadcast}, {"optin", o.OptIn}, {"caching-yes", o.OptIn && t.caching},
		{"optout", o.OptOut}, {"caching-no", o.OptOut && t.caching}, {"noloop", o.NoLoop},
	} {
		if flag.set {
			flags.Items = append(flags.Items, message.Value(flag.name))
		}
	}
	for _, prefix := range o.Prefixes {
		prefixes.Items = append(prefixes.Items, message.Value(prefix))
	}
	return mapOf("flags", flags, "redirect", c.redirection(), "prefixes", prefixes)
}

// executeTracked executes a command, and keeps the client's cache in step with it.
func (c *client) executeTracked(a args) {
	t, queued := c.tracking, c.transaction
	if t == nil && queued == nil {
		c.execute(a)
		return
	}
	exec := queued != nil && command.Is(a[0], "EXEC")
	switch {
	case t == nil:
	case exec && !queued.broken:
		c.track(queued.commands, true)
	case queued == nil:
		c.track([]args{a}, false)
	}
	c.execute(a)
	if t != nil && c.transaction == nil && !command.Is(a[0], "CLIENT") {
		t.caching = false
	}
	if exec && c.tracking != nil && !queued.broken && setsTracking(queued.commands) {
		c.tracking.Flush() // the reads of the transaction ran with the earlier options
	}
}

func isSubcommand(a args, name string) bool {
	return len(a) > 1 && command.Is(a[0], "CLIENT") && command.Is(a[1], name)
}

// setsTracking reports whether a command on keys follows CLIENT TRACKING.
func setsTracking(commands []args) bool {
	set := false
	for _, a := range commands {
		if set = set || isSubcommand(a, "TRACKING"); set && command.Lookup(a[0]) != nil {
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
			_, c.quit = c.server.opts.Recovered(value), true
		}
	}()
	t, o := c.tracking, c.tracking.Options()
	caching := t.caching
	for i, a := range commands {
		cmd := command.Find(c.server.commands, a[0])
		switch {
		case cmd == nil || cmd.checkArgs(a) != nil:
		case cmd.Name == "flushall" || cmd.Name == "flushdb":
			if c.server.opts.AllowFlush {
				t.Flush()
			}
		case cmd.run != nil:
			caching = caching || isSubcommand(a, "CACHING") && (o.OptIn && command.Is(a[2], "YES") || o.OptOut && command.Is(a[2], "NO"))
		case cmd.Writes() && !strings.HasPrefix(cmd.Name, "eval"): // a script may also read its keys
			if !t.NeedsWrites() {
				continue
			}
			if t.writes == nil {
				t.writes = t.NewWrites(transaction)
			}
			t.writes.Add(i, &cmd.Spec, a)
		case o.Broadcast, o.OptIn && !caching, o.OptOut && caching:
		default:
			t.Read(cmd.KeysOf(a))
		}
	}
}

// push sends the invalidations that wait. It is called between commands, and does nothing while
// answers wait: a client keeps a value that arrives after its invalidation.
func (c *client) push() {
	if c.tracking == nil || len(c.answers) > 0 {
		return
	}
	keys, all := c.tracking.Take()
	switch {
	case len(keys) == 0 && !all:
	case !c.version3: // the client has sent HELLO 2
		c.quit = true
	case all:
		c.invalidate(reply{})
	case c.tracking.Options().Broadcast:
		list := message.List()
		for _, key := range keys {
			list.Items = append(list.Items, message.Value(key))
		}
		c.invalidate(list)
	default:
		for _, key := range keys {
			c.invalidate(replyOf(key))
		}
	}
}

func (c *client) invalidate(keys reply) {
	c.out = append(c.out, ">2\r\n$10\r\ninvalidate\r\n"...)
	c.encode(&keys)
}
