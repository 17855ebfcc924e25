package tracking

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Options are those of CLIENT TRACKING ON.
type Options struct {
	// Broadcast reports all keys with one of the Prefixes, whether the client has read them or not.
	Broadcast bool
	Prefixes  []string
	// OptIn tracks only reads after CLIENT CACHING YES, and OptOut all but those after CLIENT CACHING NO.
	OptIn, OptOut bool
	// NoLoop leaves out the client's own writes.
	NoLoop bool
	// Redirect, if set, is the ID of the connection that gets the invalidations.
	Redirect *int64
}

// refuse returns the error for a wrong command. Where Redis has that error too, it has the same
// words, because programs compare them.
func refuse(format string, args ...any) error { return api.Errorf(api.CodeBadRequest, format, args...) }

// ParseOptions parses the arguments after CLIENT TRACKING ON or OFF.
func ParseOptions(a message.Args) (o Options, err error) {
	for ; len(a) > 0; a = a[1:] {
		switch {
		case command.Is(a[0], "BCAST"):
			o.Broadcast = true
		case command.Is(a[0], "OPTIN"):
			o.OptIn = true
		case command.Is(a[0], "OPTOUT"):
			o.OptOut = true
		case command.Is(a[0], "NOLOOP"):
			o.NoLoop = true
		case command.Is(a[0], "PREFIX") && len(a) > 1:
			a = a[1:]
			if len(o.Prefixes) <= maxPrefixes { // one more is enough to refuse them
				o.Prefixes = append(o.Prefixes, string(a[0]))
			}
		case command.Is(a[0], "REDIRECT") && len(a) > 1:
			a = a[1:]
			if o.Redirect != nil {
				return o, refuse("A client can only redirect to a single other client")
			}
			id, err := command.Integer(a[0])
			if err != nil {
				return o, err
			}
			o.Redirect = &id
		default:
			return o, command.ErrSyntax
		}
	}
	return o, nil
}

// After returns the options that are in force if o follows earlier ones. earlier is nil if tracking is off.
func (o Options) After(earlier *Options) (_ Options, err error) {
	switch {
	case !o.Broadcast && len(o.Prefixes) > 0:
		return o, refuse("PREFIX option requires BCAST mode to be enabled")
	case earlier != nil && earlier.Broadcast != o.Broadcast:
		return o, errSwitch("BCAST mode on/off")
	case o.Broadcast && (o.OptIn || o.OptOut):
		return o, refuse("OPTIN and OPTOUT are not compatible with BCAST")
	case o.OptIn && o.OptOut:
		return o, refuse("You can't specify both OPTIN mode and OPTOUT mode")
	case earlier != nil && o.reverses(*earlier):
		return o, errSwitch("OPTIN/OPTOUT mode")
	case o.Broadcast && earlier != nil:
		o.Prefixes, err = withPrefixes(earlier.Prefixes, o.Prefixes)
	case o.Broadcast:
		o.Prefixes, err = withPrefixes(nil, o.Prefixes)
	}
	return o, err
}

// reverses reports whether o switches between OPTIN and OPTOUT.
func (o Options) reverses(earlier Options) bool {
	return (o.OptIn && earlier.OptOut) || (o.OptOut && earlier.OptIn)
}

func errSwitch(what string) error {
	return refuse("You can't switch %s before disabling tracking for this client, "+
		"and then re-enabling it with a different mode.", what)
}
