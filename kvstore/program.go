package kvstore

import "github.com/skshohagmiah/clusterkit/kvstore/internal/core/node"

func init() {
	node.HostOf = func(kvstoreNode any) *node.Host {
		n, _ := kvstoreNode.(*Node)
		return n.router.Host()
	}
}
