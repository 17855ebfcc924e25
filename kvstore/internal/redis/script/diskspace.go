package script

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file lets the pop scripts of queue libraries run on a disk that takes no new data. Such a script
// takes a job from a queue, and stores it or its ID elsewhere until the job is done:
//
//	job = redis.call('LPOP', KEYS[1])
//	redis.call('ZADD', KEYS[2], deadline, job)
//
// The ZADD alone would be refused. But a script drains if it removes elements, and stores little more than
// it has read. It then needs only the room for a rewrite, and so cannot use up the reserve for deletions.

const (
	// notesPerElement is how many bytes a script that drains may add for each element that it removes, such
	// as a lease and a state.
	notesPerElement = 1 << 10
	// maxDrainWritten limits its writes, so that one script cannot fill the rest of the disk.
	maxDrainWritten = 24 << 20
)

// storesArguments are the commands that add no more data than their arguments have, unlike SETRANGE or
// SUNIONSTORE. Only these may add data in a script that drains.
var storesArguments = command.SetOf(
	"set setex psetex setnx incr incrby decr decrby hset hmset hsetnx hincrby",
	"lpush rpush lpushx rpushx sadd zadd zincrby xadd",
)

// removesElements are the commands that take jobs from a queue, besides the moves.
var removesElements = command.SetOf(
	"lpop rpop blpop brpop lmpop blmpop lrem spop srem",
	"zpopmin zpopmax bzpopmin bzpopmax zmpop bzmpop zrem zremrangebyrank zremrangebyscore zremrangebylex",
)

// room records what one run of a script has done, to decide whether it drains.
type room struct {
	// full is set if the script has added data for which the disks have no room.
	full error
	// removed is the number of elements that it has removed. read is the size of the replies to its
	// commands, and added that of the values in the commands that add data.
	removed, read, added int
}

// count records a command that has succeeded.
func (r *room) count(spec *command.Spec, a message.Args, reply message.Reply) {
	switch {
	case !spec.Writes():
		r.read += message.Size(reply)
	case storesArguments[spec.Name]:
		for _, value := range a[2:] {
			r.added += len(value)
		}
	case removesElements[spec.Name], spec.MovesElement():
		r.read += message.Size(reply)
		r.removed += elementsIn(reply)
	}
}

// elementsIn returns about how many elements a command has removed, from its reply.
func elementsIn(r message.Reply) int {
	if r.Kind == message.Bulk {
		return 1
	}
	return int(r.Int) + len(r.Items)
}

// admit returns an error if the disks are too full for the effects of a command that the script has
// executed. If the script may still turn out to drain, it leaves the decision to [job.checkRoom].
func (j *job) admit(spec *command.Spec, a message.Args, r message.Reply, effects []effect.Effect) error {
	j.run.room.count(spec, a, r)
	if len(effects) == 0 {
		return nil
	}
	disks := j.script.Host()
	op := j.countsAs(spec, a)
	for _, e := range effects {
		if e.Kind != effect.Set {
			continue
		}
		err := disks.Admit(op, command.NameOf(e.Key))
		if err != nil && storesArguments[spec.Name] {
			j.run.room.full = err
			err = disks.Admit(api.OpExpire, command.NameOf(e.Key))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// countsAs returns the operation that needs as much room as a command: see [command.Scripts.Admit].
func (j *job) countsAs(spec *command.Spec, a message.Args) api.Op {
	var needs command.Needs
	needs.AddDiskSpace(spec, j.script.Request().Large)
	switch {
	case needs.Adds:
		return api.OpSet
	case needs.Rewrites, needs.Moves && !j.script.Host().SameDisks(a[1:3]):
		return api.OpExpire
	default:
		return api.OpDelete
	}
}

// checkRoom runs when a script has ended. It returns an error if the script has added data on a full disk,
// and does not drain.
func (j *job) checkRoom() error {
	r := &j.run.room
	addsLittle := r.added <= r.read+r.removed*notesPerElement
	if r.removed > 0 && addsLittle && j.script.Written() <= maxDrainWritten {
		return nil
	}
	return r.full
}
