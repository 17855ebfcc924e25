package command

import "slices"

// Plan is one piece of work for the primary of a partition, such as the request of a client or the
// deletion of expired values. Every plan takes the same write procedure: the primary latches its
// keys, evaluates its work, and appends the effects as one log entry.
//
// The method Plan of a kind of [Work] makes one. For example, the plan of "SET a 1" has the key a,
// is marked Writes and Adds, and has a [Request] as its work.
type Plan struct {
	Needs
	Work Work
	// Host is filled in by the node that evaluates the plan.
	Host Host
}

// Needs is what a plan needs from its partition before it can be evaluated: keys and disk space.
type Needs struct {
	// Keys are the names of the keys that the work uses in this partition, perhaps with repetitions.
	// The primary latches them, and waits until no transaction has locked them.
	Keys [][]byte
	// Writes is set if the work may change a key. Without it, the work may still delete values that
	// have expired.
	Writes bool
	// Adds is set if the work may store more data, as SET does. Rewrites is set if it may store the
	// same data again, as EXPIRE does. A disk that fills up refuses the first kind first, and
	// deletions last.
	Adds, Rewrites bool
}

// Work is what a plan does when it is evaluated. Each kind has its own file:
//
//	[Request]    runs the commands of a client
//	[Group]      runs the requests of a transaction, whose keys are in several partitions
//	[Fetch]      reads keys for a transaction that another partition evaluates
//	[PageFetch]  reads pages of a collection for such a transaction
//	[Sweep]      deletes values that have expired
//	[Abandon]    marks the pages that no collection uses any more
//	[Purge]      deletes such pages
//	[Repair]     moves pages that release 0.3.0 has stored under a wrong key
type Work interface {
	// evaluate does the work in a new transaction. It appends the replies, if there are any, to dst.
	evaluate(tx *Tx, dst []reply) (Outcome, error)
}

// Host is what the node that evaluates a plan offers to its commands.
type Host struct {
	// Scripts runs Lua scripts, and Methods the methods of an application's objects. If one of them is
	// nil, the commands that need it are refused.
	Scripts Scripts
	Methods Methods
	// BeforeCollections is set during an upgrade, while some nodes cannot store collections. A script
	// then gets an error for a command such as HSET. And no deletion is marked as caused by expiry,
	// because those nodes could not read the mark.
	BeforeCollections bool
}

// Requests yields the requests of clients that the plan executes: one for a [Request], the members
// of a [Group], and none for the store's own work.
func (p *Plan) Requests(yield func(*Request) bool) {
	switch work := p.Work.(type) {
	case *Request:
		yield(work)
	case *Group:
		for _, member := range work.Members {
			if !yield(member) {
				return
			}
		}
	}
}

// Touched returns the keys to latch. These are [Needs.Keys], and the keys under which the answers are
// remembered, so that a request and its repetition are never evaluated at the same time.
func (p *Plan) Touched() [][]byte {
	keys := slices.Clip(p.Keys)
	for request := range p.Requests {
		if request.answerKey != nil {
			keys = append(keys, request.answerKey[1:])
		}
	}
	return keys
}

// Owner returns the name under which the plan may use keys that a client has reserved, or "". See
// [Request.Owner].
func (p *Plan) Owner() string {
	switch work := p.Work.(type) {
	case *Request:
		return work.Owner()
	case *Group:
		return work.Owner()
	default:
		return ""
	}
}
