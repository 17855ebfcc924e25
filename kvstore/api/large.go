package api

// ReasonBehindLarge is the value of the detail "reason" with [CodeUnavailable] if a request has waited for
// a large one. The cluster is healthy, and a repetition succeeds when the large request has ended.
const ReasonBehindLarge = "behind_large_request"
