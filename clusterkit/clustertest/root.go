package clustertest

import "github.com/skshohagmiah/clusterkit"

// Root returns its argument. [Config.Prepare] takes such a function directly.
func Root(prepare func(ck *clusterkit.ClusterKit)) func(ck *clusterkit.ClusterKit) { return prepare }
