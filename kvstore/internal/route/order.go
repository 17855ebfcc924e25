package route

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
)

// pipelineOrder keeps the requests of a caller's pipeline in order, although each starts before the earlier
// writes are committed. It lasts until [Router.EndPipeline], which may cover more than one [Pipeline].
//
// Say that a client sends "SET data 1" and "SET ready 1", and that this node leads the first key. Its entry is
// then only in this node's memory, which leaves two ways to show ready without data:
//
//   - This node forwards the second write and crashes. The first one is lost, and the second one stays.
//   - A follower that has not received the first write serves a read with the old value.
//
// So a request goes to another replica only when the followers have received the earlier writes that ran
// here. A request for another partition that this node leads starts at once, behind a barrier: nothing there
// is committed before these writes.
type pipelineOrder struct {
	// writes are the pipeline's writes on this node that may not be committed, oldest first.
	writes []*pipelineCall
	// conns are the connections to the other primaries that have got requests of the pipeline.
	conns []*binaryconn.Conn
}

// addWrite records a request on this node that waits for a commit, so that later requests do not overtake it.
// A read counts like the write that it has seen.
func (o *pipelineOrder) addWrite(p *pipelineCall) {
	p.hasReaders = o.lastWrite() != nil || engine.HasReaders(p.route.Partition) || p.local.Entry().IsBehindBarrier()
	isRead := p.local.Result().IsRead()
	if isRead && (!p.hasReaders || slices.ContainsFunc(o.writes, p.waitsFor)) {
		return
	}
	o.writes = append(o.writes, p)

	// The write of another client is not behind the earlier ones of this pipeline, so it cannot stand for
	// them in lastWrite. And the node that has forwarded a request goes on with any other node.
	if p.hasReaders && (isRead || p.caller.Relayed) {
		o.awaitReceived()
	}
}

// addConn records a connection whose primary delays its fsync until the end of the pipeline.
func (o *pipelineOrder) addConn(conn *binaryconn.Conn) {
	if !slices.Contains(o.conns, conn) {
		o.conns = append(o.conns, conn)
	}
}

// lastWrite returns the pipeline's last write on this node, if a follower may still serve reads without it, or
// without an earlier one. Otherwise it returns nil. The earlier ones are committed before it.
func (o *pipelineOrder) lastWrite() *pipelineCall {
	if n := len(o.writes); n > 0 && o.writes[n-1].hasReaders {
		return o.writes[n-1]
	}
	return nil
}

// awaitWrites waits until the next request may go to another replica. A request that only reads need not wait
// if no follower serves reads.
func (o *pipelineOrder) awaitWrites(nextWrites bool) {
	if nextWrites || o.lastWrite() != nil {
		o.awaitReceived()
	}
}

// awaitReceived waits until the followers have received the pipeline's writes on this node.
func (o *pipelineOrder) awaitReceived() {
	for {
		o.writes = slices.DeleteFunc(o.writes, (*pipelineCall).isReceived)
		if len(o.writes) == 0 {
			return
		}
		oldest := o.writes[0]
		oldest.router.engine.SendEntries()
		if len(oldest.route.Partition.InSync) < 2 { // no other replica can receive it, so it needs the disk
			oldest.router.replicas.FlushPipelines(oldest.caller.Task)
		}
		if !oldest.local.Sleep() {
			for _, write := range o.writes {
				write.await()
			}
		}
	}
}

// waitsFor reports whether the commit of an earlier write is all that the request waits for.
func (p *pipelineCall) waitsFor(write *pipelineCall) bool {
	own, earlier := p.local.Entry(), write.local.Entry()
	return own.Replica == earlier.Replica && own.Epoch == earlier.Epoch && own.LSN <= earlier.LSN
}

// isReceived reports whether a write on this node has ended, or is in the memory of the followers.
func (p *pipelineCall) isReceived() bool { return p.state == idle || p.local.Received() }
