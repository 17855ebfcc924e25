package script

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// job is a script that a request waits for, with what all its runs share.
type job struct {
	task     *task.Task
	deadline time.Time
	program  *program
	script   *command.Script
	shared   *evaluation
	unlisted unlisted
	// assumed is the reply to PUBLISH on a channel whose subscribers are not counted yet, and uncounted has
	// the channels for which this run has got it: see receivers.go.
	assumed   int
	uncounted uncounted
	// run is the latest run.
	run runState
}

// runState is what one run of a script has done beside its writes.
type runState struct {
	work work
	room room
	// published has the name, the channel and the message of each PUBLISH or SPUBLISH.
	// publishedBytes is their size.
	published      []message.Reply
	publishedBytes int
}

// evaluation is what the scripts of one evaluation of a request share.
type evaluation struct {
	// work is that of the scripts that have ended.
	work work
	// listings has the decoded [message.Request.Listings], once a script has called KEYS.
	listings map[listingName]message.Args
	// receivers has the number of subscribers of each channel that was counted.
	receivers map[pubsub.Target]int
}

// begin starts a run, and drops the writes and messages of any earlier one.
func (j *job) begin() {
	j.run = runState{}
	j.script.Begin()
}

// written returns about how many bytes the writes and messages of the run take so far.
func (j *job) written() int { return j.script.Written() + j.run.publishedBytes }

// end takes the result of the last run, and returns that of the script.
func (j *job) end(r message.Reply, err error) (message.Reply, error) {
	j.shared.work = j.shared.work.plus(j.run.work)
	if err != nil || j.script.Incomplete() {
		return r, err
	}
	if err := j.checkRoom(); err != nil {
		j.script.Fail(err)
		return message.Reply{}, err
	}
	return j.withMessages(r), nil
}
