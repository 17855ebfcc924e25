// Package command has the commands of the store, and evaluates them. From a request and the state of
// its keys, it computes the replies for the client and the effects: the writes for the log. For
// example, if n is 5, "INCR n" has the reply 6 and the effect "n is 6". The package uses no clock
// and no I/O. Only the primary of a partition runs writes; the other replicas apply the effects.
//
// Each command is one function over a [Tx], and one row of the table in command.go, a [Spec].
// Routing, permissions, the need for disk space, metrics and the reply to COMMAND follow from that row.
// Package datatype adds the rows for hashes, lists and so on with [Register].
// kvstore/GLOSSARY.md defines the words of the store, such as latch, intent and page.
//
// # Where to begin
//
// These files are the path of one SET, in order:
//
//	command.go   the table of all commands
//	request.go   [Request.Parse] checks a client's request, and finds its keys
//	plan.go      a [Plan] tells the primary which keys to latch, and what work to do
//	evaluate.go  [Tx.Evaluate] does the work, and returns an [Outcome]
//	run.go       the loop over the commands of the request
//	strings.go   the function of SET
//	tx.go        how a command reads and writes its keys
//	source.go    the [Source] of these keys
//
// # The other files
//
// execution.go has the rules for what a request sees on the primary, and when it may be answered.
//
// The columns of the table, and what all commands share:
//
//	key_positions.go, reads.go, proof.go   the columns Keys, Reads and Proof
//	key.go                                 how the keys of all databases are stored
//	permissions.go                         the permissions of a client
//	limits.go                              the size limits of one request
//	quota.go                               the memory that all requests of a node share
//	diskspace.go                           how much free disk space a command needs
//	arg.go, random.go                      arguments and random numbers
//	wording.go                             the errors that Redis clients get
//	wrongtype.go                           the error for a key of another type
//	refusal.go                             how a node reports a request that exceeds a limit
//	idempotency.go                         idempotency records, which make retries safe
//
// The commands:
//
//	numbers.go, inplace.go                 counters, and edits of a string in place
//	keys.go, expiry.go, database.go        keys of any type
//	operations.go                          the operations of the HTTP API and the Go client
//	watch.go, reserve.go                   WATCH, and reservations of keys
//	script.go, script_state.go             a [Script]: a program whose commands run in a nested Tx
//	script_source.go, undeclared.go        where its source is, and how it gets undeclared keys
//	call.go                                the methods of an application's objects
//	loading.go, load.go                    restores and imports of collections
//
// Transactions, whose keys are in several partitions:
//
//	group.go, group_run.go                 a [Group] of requests that commit together
//	transaction.go                         the state of its evaluation
//	group_wants.go                         which keys it needs
//	fetch.go, fetch_pages.go               how other partitions read these keys for it
//	dryrun.go, dryrun_guesses.go           how it finds the pages to prefetch from them
//	remote.go                              how its commands use the fetched keys
//	group_versions.go                      the versions of keys that several members write
//	group_scripts.go, guess.go             further locks for keys that scripts have not declared
//
// Requests that write more than fits into one log entry:
//
//	large.go                               the work with which a transaction executes them
//
// Large collections, and the store's own work:
//
//	collections.go, pages.go               how a command reads and writes the pages of a collection
//	abandon.go, purge.go                   the deletion of pages that are no longer used
//	repair.go                              the repair of pages that release 0.3.0 has misplaced
//	sweep.go                               the deletion of expired values
package command
