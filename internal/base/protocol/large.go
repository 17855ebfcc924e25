package protocol

// LargeRequests is the first version in which one request may write more than fits into one log entry,
// and a value may have 1 MiB or more.
const LargeRequests = 4
