package kvstore

// HasUsers reports whether the cluster has users. With [Options.Anonymous], their rights
// are not enforced.
func (n *Node) HasUsers() bool { return len(n.users.List()) > 0 }
