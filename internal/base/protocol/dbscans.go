package protocol

// DBScans is the first version whose programs serve the pages of clusterkit's DB.Scan. Like
// [BinaryConns], it depends only on the program of the other node.
const DBScans = 6
