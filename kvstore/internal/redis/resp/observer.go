package resp

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
)

// observer reports the commands of a connection to the node's [clients.Monitor]. It reads no clock: the times
// are those of [activity]. Other goroutines may use conn.
type observer struct {
	client *client
	conn   *clients.Conn
	// trace has the waits since the connection last had no command in progress.
	trace trace.Request
	// usage has not been passed to conn yet.
	usage clients.Usage

	// The commands of a pipeline overlap, so each is charged for the time since the end of the previous one.
	// chargedUntil is that time. idle and scanned are the totals of the trace at that time.
	chargedUntil time.Duration
	idle         time.Duration
	scanned      int64

	// reportedAt is the end of the last command that was reported. reportedSlow is set if that was slow.
	reportedAt   time.Duration
	reportedSlow bool
}

func (o *observer) sender() clients.Identity {
	return clients.Identity{API: api.APIRedis, User: o.client.userName, Name: o.client.name}
}

// flush passes the usage on. The connection calls it before it waits for its client.
func (o *observer) flush() {
	o.conn.Add(o.sender(), o.usage)
	o.usage = clients.Usage{}
}

// skipTo charges no command for the time until now.
func (o *observer) skipTo(now time.Duration) {
	o.chargedUntil = now
	o.idle = o.trace.Idle()
}

// commandEnded counts a command that has taken some time, and reports it if that is notable.
func (o *observer) commandEnded(r *response, took, now time.Duration) {
	monitor := o.client.server.opts.Clients
	if r.start.cmd.usesStore() {
		monitor.Count(took, storeError(r.err))
	}
	o.charge(r.start.cmd, now)
	if monitor.IsNotable(took) && !o.repeatsReport(took, now) {
		o.reportedAt = now
		o.reportedSlow = monitor.IsSlow(took)
		o.report(r, took)
	}
}

// repeatsReport reports whether a command has only shared the wait of the last one that was reported. One stalled
// pipeline would otherwise displace the slow requests of all other clients.
func (o *observer) repeatsReport(took, now time.Duration) bool {
	monitor := o.client.server.opts.Clients
	overlaps := now-took < o.reportedAt
	addsLittle := !monitor.IsNotable(now - o.reportedAt)
	return overlaps && addsLittle && o.reportedSlow == monitor.IsSlow(took)
}

func (o *observer) charge(cmd *row, now time.Duration) {
	waited := o.trace.Idle() - o.idle
	usage := clients.ForRequest(cmd.Name, now-o.chargedUntil-waited)
	usage.Scanned = o.trace.Scanned() - o.scanned
	o.usage.Add(usage)
	o.chargedUntil = now
	o.idle += waited
	o.scanned += usage.Scanned
}

// storeError returns an error of package api, and nil for one that only concerns the Redis protocol.
func storeError(err error) error {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e
	}
	return nil
}

func (o *observer) report(r *response, took time.Duration) {
	start := &r.start
	subject := trace.Subject{Op: start.cmd.Name, Database: o.client.caller.Database, Key: r.key, Partition: -1}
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
	o.conn.Report(clients.Slow{
		Sender:   o.sender(),
		Subject:  subject,
		Took:     took,
		Waits:    o.trace.Waits(took),
		Received: received,
		Sent:     dataBytes(&r.reply),
		Err:      r.err,
	})
}

// dataBytes returns the size of the values in a reply.
func dataBytes(r *reply) int {
	size := len(r.Bytes)
	for i := range r.Items {
		size += dataBytes(&r.Items[i])
	}
	return size
}
