package protocol

// Prefetch is the first version in which a transaction fetches pages of many collections with one
// request to each partition. Nothing of that is stored.
const Prefetch = 5
