package blocking

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Command is a parsed and valid command that may wait, such as BLPOP. Package command has a function
// for each of these commands too, but that one answers at once, as inside MULTI. This package adds the
// waiting.
type Command struct {
	args message.Args
	// keys are the keys that the command waits for. If several have an element, it pops from the
	// first. kind is the type of value that it expects in them, such as a list.
	keys [][]byte
	kind valuetype.Type
	// moves is set for BLMOVE and BRPOPLPUSH, which push the popped element to a second key.
	moves bool
	// tooLarge is set if the command exceeds the small limits, and so the calls to the primaries.
	tooLarge bool
	// timeout is how long the command waits, or 0 for no limit.
	timeout time.Duration
	// forKey returns the same command for only one of its keys. For "BLPOP a b 5" and the key b, that
	// is "BLPOP b 5". It is nil for XREAD.
	forKey func(key []byte) message.Args
}

// form describes the syntax of one blocking command. kind is the type of its keys, and parse finds its
// keys and its timeout among its arguments.
type form struct {
	kind  valuetype.Type
	parse func(c *Command) error
}

var forms = map[string]form{
	"blpop":      {valuetype.List, parsePop},
	"brpop":      {valuetype.List, parsePop},
	"blmove":     {valuetype.List, parseMove},
	"brpoplpush": {valuetype.List, parseMove},
	"blmpop":     {valuetype.List, parseCounted},
	"bzpopmin":   {valuetype.SortedSet, parsePop},
	"bzpopmax":   {valuetype.SortedSet, parsePop},
	"bzmpop":     {valuetype.SortedSet, parseCounted},
	"xread":      {valuetype.Stream, parseRead},
}

// MayWait reports whether the command with this lower-case name can block, such as "blpop" or "xread".
// Whether it does depends on its arguments: see [Parse].
func MayWait(name string) bool {
	_, found := forms[name]
	return found
}

// Parse parses a command for whose name [MayWait] is true. The result refers to args, so the caller
// must not change them. Parse returns nil if the arguments are invalid or do not ask to wait, as in an
// XREAD without BLOCK. The caller then executes the command like any other, which gives its reply or
// its error.
func Parse(args message.Args) *Command {
	err := check(message.Request{Commands: []message.Args{args}})
	tooLarge := command.Outgrown(err)
	if tooLarge { // it must not pass for a command that does not wait, which may be large
		err = check(message.Request{Commands: []message.Args{args}, Large: true})
	}
	if err != nil {
		return nil
	}
	f := forms[command.Lookup(args[0]).Name]
	c := &Command{args: args, kind: f.kind, tooLarge: tooLarge}
	if err := f.parse(c); err != nil || c.keys == nil {
		return nil
	}
	return c
}

// check returns an error if the arguments of a request are invalid. It runs the request as if no key existed.
func check(m message.Request) error {
	var request command.Request
	if err := request.Parse(m, nil); err != nil {
		return err
	}
	now := command.Time{DayOffset: time.Now().UnixMilli()}
	outcome, err := new(command.Tx).Evaluate(new(request.Plan()), now, noKeys{}, nil)
	if err == nil && outcome.Rejected != nil {
		return outcome.Rejected
	}
	return err
}

// noKeys is an empty [command.Source].
type noKeys struct{}

func (noKeys) Item([]byte, command.Want) (command.Item, error) { return command.Item{}, nil }

func (noKeys) Absence([]byte) string { return "" }

// parsePop parses NAME key [key ...] timeout.
func parsePop(c *Command) (err error) {
	last := len(c.args) - 1
	c.keys = c.args[1:last]
	c.forKey = func(key []byte) message.Args { return message.Args{c.args[0], key, c.args[last]} }
	c.timeout, err = datatype.Timeout(c.args[last], 0)
	return err
}

// parseMove parses NAME source destination [option ...] timeout.
func parseMove(c *Command) (err error) {
	c.keys = c.args[1:2]
	c.moves = true
	c.forKey = func([]byte) message.Args { return c.args }
	c.timeout, err = datatype.Timeout(c.args[len(c.args)-1], 0)
	return err
}

// parseCounted parses NAME timeout numkeys key [key ...] [option ...].
func parseCounted(c *Command) (err error) {
	c.keys = slices.Collect(command.Lookup(c.args[0]).KeysOf(c.args))
	options := c.args[3+len(c.keys):]
	c.forKey = func(key []byte) message.Args {
		return append(message.Args{c.args[0], c.args[1], []byte("1"), key}, options...)
	}
	c.timeout, err = datatype.Timeout(c.args[1], 0)
	return err
}

// parseRead parses XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...].
func parseRead(c *Command) error {
	for options := c.args[1:]; !arg.Is(options[0], "STREAMS"); options = options[2:] {
		if !arg.Is(options[0], "BLOCK") {
			continue
		}
		timeout, err := datatype.TimeoutMillis(options[1], 0)
		if err != nil {
			return err
		}
		c.timeout = timeout
		c.keys = slices.Collect(command.Lookup(c.args[0]).KeysOf(c.args))
	}
	return nil
}
