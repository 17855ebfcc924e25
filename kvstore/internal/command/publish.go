package command

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file lets scripts publish messages. A script may run several times, and only its last run
// counts. So its PUBLISH only records the message. The messages return with the reply of the script,
// and the client's node publishes them after the commit.

// errNoChannels ends a script that calls PUBLISH although its request has no
// [message.Request.Channels]. A script's messages only return with its reply, and the node that has
// sent the request must publish them. A sender that sets no channels does not do that, so they would be
// lost.
var errNoChannels = ScriptError(Unsupported+"only the scripts of Redis clients can publish").With("lacks", "channels")

// LacksChannels reports whether a script has failed because it called PUBLISH, and its request allowed
// no channels at all: see [message.Request.Channels].
func LacksChannels(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Details["lacks"] == "channels"
}

// CheckMessage returns an error if a channel is too long, or a message has more than limit bytes.
func CheckMessage(channel, payload []byte, limit int) error {
	switch {
	case len(channel) > api.MaxKeyBytes:
		return api.Errorf(api.CodeTooLarge, "channel: %d bytes, at most %d are allowed", len(channel), api.MaxKeyBytes)
	case len(payload) > limit:
		return api.Errorf(api.CodeTooLarge, "message: %d bytes, at most %d are allowed", len(payload), limit)
	default:
		return nil
	}
}

// Channel is the channel of a PUBLISH, or with Sharded that of an SPUBLISH.
type Channel struct {
	Name    string
	Sharded bool
}

// ChannelOf returns the channel of a command. ok is false unless it is a valid PUBLISH or SPUBLISH.
func ChannelOf(a args) (c Channel, ok bool) {
	if len(a) != 3 || !publishes(a) {
		return Channel{}, false
	}
	return Channel{Name: string(a[1]), Sharded: Is(a[0], "SPUBLISH")}, true
}

func publishes(a args) bool { return Is(a[0], "PUBLISH") || Is(a[0], "SPUBLISH") }

// Receivers returns the map in which the interpreter keeps the number of subscribers of each channel that
// it has counted. The scripts of one evaluation of a request share it.
func (s *Script) Receivers() map[Channel]int {
	if s.outer.scripts.receivers == nil {
		s.outer.scripts.receivers = map[Channel]int{}
	}
	return s.outer.scripts.receivers
}

// publish implements PUBLISH and SPUBLISH for a script. It only records the message, which the
// client's node sends after the commit. It replies with 0, which the interpreter replaces with the
// number of subscribers if the script looks at it: see [Script.Receivers].
func (s *Script) publish(a args) (reply, error) {
	prefixes := s.outer.request.Channels
	covers := func(prefix string) bool { return bytes.HasPrefix(a[1], []byte(prefix)) }
	switch {
	case len(a) != 3:
		return failed(wrongArityText), nil
	case s.ReadOnly:
		return failed(ReadOnlyText), nil
	case prefixes == nil:
		return reply{}, errNoChannels
	case !slices.ContainsFunc(prefixes, covers):
		return failed(fmt.Sprintf("NOPERM this user may only use channels that begin with %q", prefixes)), nil
	}
	if err := CheckMessage(a[1], a[2], s.Limits().Value); err != nil {
		return s.rejected(err)
	}
	recorded := []reply{message.Value(a[0]), message.Value(a[1]), message.Value(a[2])}
	s.published = append(s.published, recorded...)
	s.publishedBytes += message.Size(recorded...)
	return message.Number(0), nil
}

// withMessages wraps the reply of a script together with the messages that it has published, if there
// are any. The client's node separates them again with [SplitMessages].
func (s *Script) withMessages(r reply) reply {
	if len(s.published) == 0 {
		return r
	}
	return reply{Kind: message.Published, Items: append([]reply{r}, s.published...)}
}

// SplitMessages takes a reply of the kind [message.Published] apart. It returns what the script has
// returned, and the PUBLISH and SPUBLISH commands that the caller must now execute for it.
func SplitMessages(r message.Reply) (own message.Reply, commands []message.Args) {
	for words := range slices.Chunk(r.Items[1:], 3) {
		commands = append(commands, args{words[0].Bytes, words[1].Bytes, words[2].Bytes})
	}
	return r.Items[0], commands
}
