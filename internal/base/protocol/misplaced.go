package protocol

// ScriptPages is the first version in which no node misplaces the pages that a script writes outside
// database 0. A partition can then record that it has no misplaced pages.
const ScriptPages = 4
