package protocol

// OrderedCuts is the first version in which the cut of a backup also orders single writes, and in which
// a user can read the changes of only some keys. Nothing of that is stored.
const OrderedCuts = 7
