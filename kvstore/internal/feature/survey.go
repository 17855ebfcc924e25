package feature

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// ByNode returns the responses of a [peer.Survey] by node, and why the other nodes have none.
func ByNode[A any](results []peer.Result[A]) (responses map[string]A, missing []api.MissingNode) {
	responses = map[string]A{}
	for _, result := range results {
		if result.Err != nil {
			missing = append(missing, api.MissingNode{Node: result.Node.ID, Reason: reasonOf(result.Err)})
			continue
		}
		responses[result.Node.ID] = result.Answer
	}
	return responses, missing
}

// reasonOf says why a node has not responded.
func reasonOf(err error) string {
	if errors.Is(err, peer.ErrDown) {
		return api.ReasonDown
	}
	return "it is not responding"
}
