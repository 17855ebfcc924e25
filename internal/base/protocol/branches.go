package protocol

// Branches is the first version whose map records where a primary has continued without the logs of
// some replicas.
const Branches = 6

// InSyncBatches is the first version in which one Raft entry can change many in-sync sets.
const InSyncBatches = 6

// ForgottenTerms is the number of Raft elections that an older disk is assumed to have missed, at most.
// A quorum that may have forgotten committed entries skips at least that many terms.
const ForgottenTerms = 256

// ClockTerms is the first version in which such a quorum skips to the Unix time in milliseconds.
const ClockTerms = 6
