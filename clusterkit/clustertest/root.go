package clustertest

import (
	root "github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// Root adapts a function that takes the ClusterKit of the module's root package, for use
// as [Config.Prepare]. [root.Wrap] converts the nodes that a [Cluster] returns.
func Root(prepare func(ck *root.ClusterKit)) func(ck *clusterkit.ClusterKit) {
	return func(ck *clusterkit.ClusterKit) { prepare(root.Wrap(ck)) }
}
