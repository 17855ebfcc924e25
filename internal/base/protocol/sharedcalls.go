package protocol

// SharedCalls is the first version whose programs accept the calls of all waiters of a node on one
// connection. Like [BinaryConns], it depends only on the program of the other node.
const SharedCalls = 4
