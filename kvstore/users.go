package kvstore

// HasUsers reports whether the cluster has users. With [Options.Anonymous], a client
// without a token still has all permissions.
func (n *Node) HasUsers() bool { return len(n.users.List()) > 0 }
