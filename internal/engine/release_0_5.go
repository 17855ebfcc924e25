package engine

import (
	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
)

// recordsBranches reports whether the map can record branches. Releases up to 0.5.0 do not know them.
func recordsBranches(m *clusterkit.Map) bool { return m.Protocol >= protocol.Branches }
