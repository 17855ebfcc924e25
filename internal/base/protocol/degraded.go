package protocol

// DegradedNodes is the first version in which all nodes act on every reason of package degraded, and
// whose map counts the lost sessions of each node.
const DegradedNodes = 6
