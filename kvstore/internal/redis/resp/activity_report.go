package resp

import (
	"errors"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
)

// sender returns what the node's [clients.Monitor] knows about the client.
func (c *client) sender() clients.Identity {
	return clients.Identity{API: api.APIRedis, User: c.userName, Name: c.name}
}

// count passes a command that has its response to the meter.
func (act *activity) count(r *response, took time.Duration) {
	cmd := r.start.cmd
	ending := clients.Ending{Op: cmd.Name, Took: took, At: act.now, UsedStore: cmd.usesStore()}
	if r.err != nil {
		ending.Err = storeError(r.err)
	}
	if isNotable := act.client.meter.Count(ending); isNotable {
		act.report(r, took)
	}
}

// storeError returns an error of package api, and nil for one that only concerns the Redis protocol.
func storeError(err error) error {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e
	}
	return nil
}

// report describes a notable command to the meter.
func (act *activity) report(r *response, took time.Duration) {
	c := act.client
	start := &r.start
	subject := trace.Subject{Op: start.cmd.Name, Database: c.caller.Database, Key: r.key, Partition: -1}
	if keys := start.cmd.Keys; !keys.Movable() && keys.First > 0 && keys.First < len(start.args) {
		subject.Key = start.args[keys.First]
	}
	if start.cmd.Name == "keys" {
		subject.Key = start.args[1]
	}
	received := start.bytes
	if exec := r.attached.exec; exec != nil {
		received += exec.bytes
	}
	request := clients.Slow{Sender: c.sender(), Subject: subject, Took: took, Received: received, Sent: dataBytes(&r.reply), Err: r.err}
	// A blocked connection keeps reading, so the arguments of its command may no longer be valid.
	if c.server.opts.Clients.IsSlow(took) && !start.blocked {
		request.Command = &clients.Command{Args: shownCommand(r), ClientName: strings.Clone(shortName(c.name)), User: c.user()}
	}
	c.meter.Report(request)
}

// shownCommand returns a command as SLOWLOG shows it. An EXEC gets its commands as arguments.
func shownCommand(r *response) []string {
	if exec := r.attached.exec; exec != nil {
		return ShownTransaction(r.start.args[0], exec.commands)
	}
	return ShownArgs(r.start.args, r.start.count)
}

// dataBytes returns the size of the values in a reply.
func dataBytes(r *reply) int {
	size := len(r.Bytes)
	for i := range r.Items {
		size += dataBytes(&r.Items[i])
	}
	return size
}
