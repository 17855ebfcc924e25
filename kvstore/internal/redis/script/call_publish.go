package script

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file lets scripts publish messages. A script may run several times, and only its last run
// counts. So its PUBLISH only records the message. The messages return with the reply of the script,
// and the client's node publishes them after the commit.

// errNoChannels ends a script that calls PUBLISH although its request has no
// [message.Request.Channels]. A script's messages only return with its reply, and the node that has
// sent the request must publish them. A sender that sets no channels does not do that, so they would be
// lost.
var errNoChannels = command.ScriptError(command.Unsupported+"only the scripts of Redis clients can publish").With("lacks", "channels")

// lacksChannels reports whether a script has failed because it called PUBLISH, and its request allowed
// no channels at all: see [message.Request.Channels].
func lacksChannels(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Details["lacks"] == "channels"
}

// publish implements PUBLISH and SPUBLISH for a script. It only records the message, which the
// client's node sends after the commit. It replies with 0, which the interpreter replaces with the
// number of subscribers if the script looks at it: see receivers.go.
func (j *job) publish(a message.Args) (message.Reply, error) {
	prefixes := j.script.Request().Channels
	covers := func(prefix string) bool { return bytes.HasPrefix(a[1], []byte(prefix)) }
	switch {
	case len(a) != 3:
		return failure(wrongArityText), nil
	case j.script.ReadOnly:
		return failure(readOnlyText), nil
	case prefixes == nil:
		return message.Reply{}, errNoChannels
	case !slices.ContainsFunc(prefixes, covers):
		return failure(fmt.Sprintf("NOPERM this user may only use channels that begin with %q", prefixes)), nil
	}
	if err := pubsub.CheckSize(a[1], a[2], j.script.Limits().Value); err != nil {
		return j.script.Rejected(err)
	}
	recorded := []message.Reply{message.Value(a[0]), message.Value(a[1]), message.Value(a[2])}
	j.run.published = append(j.run.published, recorded...)
	j.run.publishedBytes += message.Size(recorded...)
	return message.Number(0), nil
}

// withMessages wraps the reply of a script together with the messages that it has published, if there
// are any. The client's node separates them again with [SplitMessages].
func (j *job) withMessages(r message.Reply) message.Reply {
	if len(j.run.published) == 0 {
		return r
	}
	return message.Reply{Kind: message.Published, Items: append([]message.Reply{r}, j.run.published...)}
}

// SplitMessages takes a reply of the kind [message.Published] apart. It returns what the script has
// returned, and the PUBLISH and SPUBLISH commands that the caller must now execute for it.
func SplitMessages(r message.Reply) (own message.Reply, commands []message.Args) {
	for words := range slices.Chunk(r.Items[1:], 3) {
		commands = append(commands, message.Args{words[0].Bytes, words[1].Bytes, words[2].Bytes})
	}
	return r.Items[0], commands
}
