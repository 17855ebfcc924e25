package kvstore

import (
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// errUnversioned is a bad request, because old clients would take a new error code for an unknown outcome.
var errUnversioned = api.Errorf(api.CodeBadRequest,
	"nothing was executed: this cluster was converted from release 0.0.1, whose clients send base64 where this release expects text. "+
		"Upgrade the client, or send text with the header %s: %s. When no client sends base64 any more, restart the nodes with LEGACY_JSON=false",
	kvwire.HeaderAPIVersion, api.Version)

// checkUnversioned returns an error if the keys and values of a request without an API version could be
// base64. The node would store them as text.
func (n *Node) checkUnversioned() error {
	switch {
	case n.assumeText:
		return nil
	case n.ck.Map() == nil: // a new node learns of the conversion when it joins
		return route.ErrNoMap(n.ck)
	case n.ck.Converted():
		return errUnversioned
	default:
		return nil
	}
}
