package protocol

// Branches is the first version whose map records where a primary has continued without the logs of
// some replicas.
const Branches = 6

// Batches is the first version in which one Raft entry can have the commands of many partitions.
const Batches = 6

// VoterRelays is the first version in which the nodes of a large cluster ping only some others, and learn
// about the rest from the voters.
const VoterRelays = 6

// ForgottenTerms is the number of Raft elections that an older disk is assumed to have missed, at most.
// A quorum that may have forgotten committed entries skips at least that many terms.
const ForgottenTerms = 256

// ClockTerms is the first version in which such a quorum skips to the Unix time in milliseconds.
const ClockTerms = 6
