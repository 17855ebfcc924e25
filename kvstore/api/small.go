package api

// A request within these limits works on every node, also on one with little memory.
// A program that divides its work into requests should use them. A single request
// may be larger: see [MaxLargeValueBytes] and the other constants whose names begin with MaxLarge, which
// also say what each limit counts.
const (
	MaxValueBytes = 1<<20 - 1

	MaxBatchCommands = 1024
	MaxBatchBytes    = 1<<20 + MaxKeyBytes
	MaxAnswerBytes   = 4 << 20

	MaxCommandItems = 1 << 15
	MaxCommandBytes = 3 << 20
	MaxReplyBytes   = 16 << 20
)
