package protocol

// VoteHandOver is the first version whose Raft leaders take the vote from a draining node. Like
// [BinaryConns], it depends only on the program of the node, and not on the version of the cluster.
const VoteHandOver = 4
