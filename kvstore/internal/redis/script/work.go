package script

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// smallWork limits the bytes that pass between the scripts of a small request and the store, if the
// request can be repeated as a large one. So a script that will outgrow the small limits anyway does not
// first spend a second in a slot for long scripts, and the time of its request with it.
const smallWork = 4 << 20

var errMuchWork = api.Errorf(api.CodeTooLarge, "the scripts move more than %d bytes, and have written nothing", smallWork)

// work is how much some scripts have done: their calls, and the bytes of arguments and replies.
type work struct{ calls, bytes int }

func (w work) plus(other work) work {
	return work{calls: w.calls + other.calls, bytes: w.bytes + other.bytes}
}

// countWork records a call of the script that has moved some bytes. After an error, the interpreter must
// end the script. The limit on calls ends an endless loop whose calls keep earning it time.
func (j *job) countWork(bytes int) error {
	j.run.work = j.run.work.plus(work{calls: 1, bytes: bytes})
	total := j.run.work.plus(j.shared.work)
	request := j.script.Request()
	switch {
	case total.bytes > smallWork && request.MayGrow():
		return errMuchWork
	case total.calls > limits.MaxItems && request.Large:
		return api.Errorf(api.CodeTooLarge, "the scripts make more than %d calls, and have written nothing: do less in one request", limits.MaxItems)
	default:
		return nil
	}
}
