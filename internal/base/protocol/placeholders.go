package protocol

// Placeholders is the first version whose snapshots and transaction steps can contain a key without its
// value, which is lost.
const Placeholders = 6
