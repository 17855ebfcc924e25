package node

import "github.com/skshohagmiah/clusterkit/kvstore/api"

// EvaluateFaultily evaluates a command on the first partition without a committed state and
// without an outbox. So a get panics in its evaluation, and a set while it is appended.
func (n *Node) EvaluateFaultily(c api.Command) (err error) {
	defer n.recoverRequest(func(recovered error) { err = recovered })
	_, err = n.replica(0).evaluate(nil, api.Batch{Commands: []api.Command{c}}, nil, nil)
	return err
}
