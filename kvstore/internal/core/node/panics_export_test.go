package node

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// EvaluateFaultily evaluates a command on the first partition without a committed state and
// without an outbox. So a get panics in its evaluation, and a set while it is appended.
func (n *Node) EvaluateFaultily(c api.Command) (err error) {
	defer n.recoverRequest(func(recovered error) { err = recovered })
	var req command.Plan
	if err := req.Parse(message.FromBatch(api.Batch{Commands: []api.Command{c}}), nil); err != nil {
		return err
	}
	r := n.replica(0)
	x := execution{epoch: r.Serving()}
	if x.Execution, err = new(execute.Evaluator).Evaluate(&req, command.Time{}, &r.pending, nil, nil); err != nil {
		return err
	}
	return x.append(r, nil, nil, task.New())
}
