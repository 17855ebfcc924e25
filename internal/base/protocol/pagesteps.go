package protocol

// LargePageSteps is the first version in which every node marks the page fetches of a large request as
// large. A primary may then reject the others if its memory quota is used up. Nodes of version 4 accept
// the mark, but do not send it. Nothing of that is stored.
const LargePageSteps = 5
