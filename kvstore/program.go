package kvstore

import "github.com/skshohagmiah/clusterkit/kvstore/internal/feature/program"

// Install makes the node run the methods of an application. It is for package objects: no other
// code can implement the argument.
func (n *Node) Install(p program.Program) error { return n.features.program.Install(p) }
