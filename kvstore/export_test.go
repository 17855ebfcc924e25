package kvstore

import (
	"net/http"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lock"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/migrations"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status"
)

// Tests that start nodes are in package kvstore_test, because kvtest imports this package. This
// file gives them the parts of a node.

func (n *Node) Engine() *engine.Node { return n.core.Engine }

func (n *Node) Users() *access.Users { return n.users }

func (n *Node) Locks() *lock.Locks { return n.features.locks }

func (n *Node) Migrations() *migrations.Service { return n.features.migrations }

func (n *Node) Status() *status.Service { return n.features.status }

func (n *Node) HTTPServer() *http.Server { return n.http }
