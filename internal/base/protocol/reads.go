package protocol

// FollowerReads is the first version in which an in-sync copy answers reads without its primary. Its map
// lists the copies that have left an in-sync set, and may not know that yet.
const FollowerReads = 4
