package protocol

// ForgottenTerms is the number of Raft elections that an older disk is assumed to have missed, at most.
// A quorum that may have forgotten committed entries skips at least that many terms.
const ForgottenTerms = 256

// ClockTerms is the first version in which such a quorum skips to the Unix time in milliseconds. A node
// with older data must not, because its old program may still return, and would reject such a term.
const ClockTerms = 6
