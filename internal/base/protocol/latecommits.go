package protocol

// StoreJournal is the first version in which a node with a DB records its unfinished calls of
// Storage.Store in its data directory. An older program would let that file become outdated.
const StoreJournal = 6
