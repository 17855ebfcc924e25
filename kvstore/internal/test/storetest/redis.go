package storetest

import (
	"errors"
	"fmt"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Redis is a client of one node that sends the commands of Redis.
type Redis struct {
	route.Caller
	Node *Node
}

// Redis returns a new client of the node.
func (p *Node) Redis() *Redis {
	r := &Redis{route.Caller{Context: Context(p.T), Task: task.New()}, p}
	p.T.Cleanup(r.Task.Close)
	return r
}

// Parse returns a request with these commands. Spaces separate their arguments.
func Parse(commands ...string) (r message.Request) {
	for _, c := range commands {
		var args message.Args
		for word := range strings.FieldsSeq(c) {
			args = append(args, []byte(word))
		}
		r.Commands = append(r.Commands, args)
	}
	return r
}

// Show returns the replies as words, or the code of the error.
func Show(replies []message.Reply, err error) string {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return string(e.Code)
	}
	var words []string
	for _, r := range replies {
		words = append(words, map[message.Kind]string{
			message.Nil: "nil", message.Integer: fmt.Sprint(r.Int), message.Bulk: string(r.Bytes), message.Status: string(r.Bytes), message.Array: Show(r.Items, nil),
		}[r.Kind])
	}
	return strings.Join(words, " ")
}

// Do executes the commands as one request, and returns the answer as [Show] does.
func (r *Redis) Do(commands ...string) string {
	return Show(r.Node.Router.Do(&r.Caller, Parse(commands...)))
}

// Want fails the test unless the commands get this answer.
func (r *Redis) Want(answer string, commands ...string) {
	r.Node.T.Helper()
	if got := r.Do(commands...); got != answer {
		r.Node.T.Errorf("%q on %s: got %s, want %s", commands, r.Node.ID, got, answer)
	}
}

// Place adds a command to the client's pipeline.
func (r *Redis) Place(c string) route.Placed {
	return route.PlaceOne(r.Node.Router, &r.Caller, Parse(c))
}
