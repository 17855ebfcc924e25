package protocol

// PubSub is the first version in which all nodes pass published messages on to their subscribers.
const PubSub = 3
