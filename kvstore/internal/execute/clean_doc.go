package execute

// The code in clean*.go lets any in-sync replica of a partition serve a linearizable read without an RPC.
//
// No write is committed before all in-sync replicas have it in their logs. So a replica knows of every
// write that a client may have seen, although it may not know yet that the write is committed. A key with
// such a write is dirty on that replica, and so is a key that a transaction has locked. Every other key is
// clean: the replica's value is the current one. The two terms are those of CRAQ.
//
// For example, a follower has "a is 1" committed, and "a is 2" only in its log. It serves GET b by itself.
// For GET a it cannot tell whether the primary has acknowledged the 2, so the read goes there.
//
// [DirtyKeys] tracks the dirty keys of one replica, and [Reader.Read] is the read procedure. The package
// has no clock, I/O or goroutine of its own. It reaches them through an [ReadEnv], so the server (package
// replica) and the simulator (package sim) run the same code.
