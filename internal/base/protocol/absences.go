package protocol

// PlannedAbsences is the first version whose map has the re-replication delay of each node, and says
// whether a node that is down has stopped cleanly.
const PlannedAbsences = 6
