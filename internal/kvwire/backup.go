package kvwire

// The routes with which a backup gets the store at one moment.
const (
	// PathCut answers GET with an api.Cut.
	PathCut = "/v1/backup/cut"
	// PathBackupLease takes a PUT with an api.BackupLease.
	PathBackupLease = "/v1/backup/lease"
	// PathChanges takes a POST with an api.ChangesRequest, and answers with an api.ChangesAnswer.
	PathChanges = "/v1/backup/changes"
)

// ChangesType names the binary response of [PathChanges] in the headers Accept and Content-Type. Nodes
// before release 0.7.0 respond in JSON instead.
const ChangesType = "application/vnd.clusterkit.changes.v1"

// HeaderCollections says what the client of a scan knows of collections. Without it, a scan with
// [QueryPartition] and values fails with api.CodeConflict at a collection, unless [QueryStream] is
// set. So a backup by a client that knows only strings loses none.
const HeaderCollections = "Clusterkit-Collections"

// The values of [HeaderCollections].
const (
	// CollectionTypes accepts a collection as its key and type.
	CollectionTypes = "types"
	// CollectionPieces also asks for each api.Piece. It has no effect on a scan that is sorted, leaves
	// out the values or has [QueryNewer], nor before the cluster has collections.
	CollectionPieces = "pieces"
)

// TypeDamaged is the type of an item in a scan with [CollectionPieces] whose value cannot be read from
// the last copy of its partition. An item without a key says that the copy has lost keys.
const TypeDamaged = "damaged"

// The routes with which a restore or an import writes collections of any size. Both take
// [QueryDatabase], and need the rights to their keys.
const (
	// PathLoad takes a POST with an api.LoadRequest, and executes it atomically.
	PathLoad = "/v1/backup/load"
	// PathDigests takes a POST with an api.DigestRequest, and answers with an api.DigestAnswer.
	PathDigests = "/v1/backup/digests"
)

// MaxLoadParts limits the parts or queries in one request to either route.
const MaxLoadParts = 1024

// LoadStep says what an api.LoadPart does. A collection that does not fit into one request is staged in
// several. No client sees it before [LoadEnd]. The cluster deletes it if the next step does not come
// within ten minutes.
type LoadStep string

// The steps. Each adds its elements, except for LoadDiscard.
const (
	LoadWhole   LoadStep = ""
	LoadBegin   LoadStep = "begin"
	LoadMore    LoadStep = "more"
	LoadEnd     LoadStep = "end"
	LoadDiscard LoadStep = "discard"
)

// PathMinEpoch takes a PUT with [MinEpoch], and raises all lower epochs of partitions to it. The
// user must be allowed to write all keys.
const PathMinEpoch = "/cluster/min-epoch"

// MinEpoch is the body for [PathMinEpoch].
type MinEpoch struct {
	MinEpoch uint64 `json:"min_epoch"`
}
