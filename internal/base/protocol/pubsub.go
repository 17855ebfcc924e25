package protocol

// PubSub is the first version in which all nodes pass published messages on to their subscribers.
const PubSub = 3

// Permits is the first version whose programs send a permit with each request that may publish, and
// refuse the request after that permit is revoked. Like [BinaryConns], it depends only on the
// program of the other node.
const Permits = 4
