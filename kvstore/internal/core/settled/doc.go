// Package settled lets any in-sync copy of a partition answer a read, without asking the primary.
//
// No write is committed before all in-sync copies have it in their logs. So a copy knows of every
// write that a client may have seen, although it may not know yet that the write is committed. Such
// a write is unfinished there, and so is one that a transaction may be about to make. A key without
// an unfinished write is settled: the value of the copy is the current one.
//
// For example, a follower has "a is 1" committed, and "a is 2" only in its log. It answers GET b by
// itself. For GET a it cannot tell whether the primary has acknowledged the 2, so the read goes there.
//
// [Unfinished] has the keys of one copy that are not settled, and [Reader.Read] is the procedure.
// The package has no clock, I/O or goroutine of its own. It reaches them through an [Env], so the
// server (package replica) and the simulator (package sim) run the same code.
package settled
