package command

import "github.com/skshohagmiah/clusterkit/internal/base/protocol"

// Compat says what commands must avoid during a rolling upgrade, while the cluster may have nodes of
// earlier releases. The zero value is that of a fully upgraded cluster. The fallbacks are in files that
// are named for the last release that needs them, such as release_0_3.go.
type Compat struct {
	// BeforeCollections is set during an upgrade from a release before 0.3.0, while some nodes cannot
	// store collections. A script then gets an error for a command such as HSET. And the deletion of
	// an expired value is not marked as such in the log, because those nodes could not read the mark.
	BeforeCollections bool
	// BeforeLarge is set while the cluster uses a protocol before 4. A request that exceeds the small
	// limits is then rejected, and not retried as a large one.
	BeforeLarge bool
	// BeforePrefetch is set while the cluster uses a protocol before 5, in which other nodes may reject a [PageBatch].
	BeforePrefetch bool
	// BeforePlaceholders is set before protocol 6, in which other nodes take a [State] without its lost value for empty.
	BeforePlaceholders bool
}

// CompatWith returns the restrictions of a cluster that uses a protocol version.
func CompatWith(version int) Compat {
	return Compat{
		BeforeCollections:  version < protocol.Collections,
		BeforeLarge:        version < protocol.LargeRequests,
		BeforePrefetch:     version < protocol.Prefetch,
		BeforePlaceholders: version < protocol.Placeholders,
	}
}
