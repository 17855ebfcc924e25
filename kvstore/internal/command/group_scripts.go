package command

import (
	"cmp"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file adds keys to a [Group] whose scripts use keys that they have not declared in KEYS. Such a
// script usually just runs again as a new request with these keys: see undeclared.go. That never ends
// if the keys change each time, as here:
//
//	local id = redis.call("INCR", KEYS[1])
//	redis.call("SET", "job:" .. id, ARGV[1])
//
// By the time of the second run, another client may have raised the counter. A group avoids that,
// because it keeps its locks between the runs:
//
//  1. It locks the counter, and runs the script. The script uses job:7, so the evaluation fails with
//     [Incomplete], and its writes are dropped.
//  2. [Group.Extend] adds job:7 to the request. The coordinator locks that key too.
//  3. The script runs again. The counter is unchanged, so it uses job:7 again, and commits.
//
// If another transaction has locked job:7 in step 2, waiting for it could deadlock. The coordinator
// then releases all locks, and begins a new attempt with [Group.Restart].

// Incomplete is the error of evaluating a [Group] whose scripts have used keys that they have not
// declared, and that the group has therefore not locked. Nothing was executed. The caller passes the
// error to [Group.Extend], locks the added keys, and evaluates the group again.
type Incomplete struct {
	scripts []incompleteScript
	// clock is the cluster's clock at the failed evaluation.
	clock uint64
}

// incompleteScript is a script that has used keys which it has not declared. member is the index of
// its request in [Group.Members]. err names the script and the keys: see [Script.errUndeclared].
type incompleteScript struct {
	member int
	err    error
}

func (*Incomplete) Error() string { return "the scripts keep using keys that they have not declared" }

// Extend returns the group for the next evaluation, after one that has failed with incomplete. Each
// script that has used undeclared keys gets them as further keys of its command.
//
// If the client has no right to a key that the first script certainly needs, its member is [Rejected]. The
// error says that a member has become too large.
func (g *Group) Extend(incomplete *Incomplete) (*Group, error) {
	// A member may have 10,000 such scripts, so it gets all their keys before it is parsed again.
	changed := make([]*message.Request, len(g.Members))
	for i, script := range incomplete.scripts {
		member := g.Members[script.member]
		if changed[script.member] == nil {
			changed[script.member] = new(member.Request)
			changed[script.member].Commands = slices.Clone(member.Commands)
		}
		found, _ := undeclaredIn(script.err, member.Commands) // this process has made the error
		found.addTo(changed[script.member], member.permissions, i == 0)
	}

	members := slices.Clone(g.Members)
	for i, member := range g.Members {
		if changed[i] == nil {
			continue
		}
		var err error
		members[i], err = member.withCommands(changed[i].Commands)
		if Outgrown(err) {
			return nil, err
		}
		if err != nil {
			members[i] = Rejected(member.Label, err)
		}
	}
	extended := NewGroup(members...)
	extended.firstRun = cmp.Or(g.firstRun, incomplete.clock)
	extended.foundBefore = g.foundBefore
	return extended, nil
}

// withCommands returns a request that is like r but has other commands, and that may gain further keys
// ([Request.Extends]). It checks the commands against the client's permissions. It keeps all other fields
// of the client's message, such as the database and the [message.Permit].
func (r *Request) withCommands(commands []args) (*Request, error) {
	changed := r.Request
	changed.Commands = commands
	next := new(Request)
	if err := next.Parse(changed, r.permissions); err != nil {
		return nil, err
	}
	next.Extends = true
	return next, next.LimitTo(r.limits)
}

// foundKey is a key that a script has used without declaring it. member is the index of the script's
// request in [Group.Members].
type foundKey struct {
	member int
	key    string
}

// Restart returns the group for a new attempt, after the last one has released its locks without
// committing. It removes the keys that [Group.Extend] has added, unless the same member has used them
// in an earlier attempt too.
//
// The reason is that such keys may be out of date. Suppose that a script has found job:7 by
// incrementing a counter. Once the counter is unlocked, another script may take the number 7. If this
// group locked job:7 again and then waited for the counter, it would hold up that script, for a key
// that it no longer needs. A key that was found twice probably does not change, so keeping it saves an
// evaluation.
func (g *Group) Restart() (*Group, error) {
	found := map[foundKey]bool{}
	maps.Copy(found, g.foundBefore)
	members := slices.Clone(g.Members)
	for i, member := range g.Members {
		if !member.Extends {
			continue
		}
		keeps := func(key []byte) bool {
			k := foundKey{member: i, key: string(key)}
			found[k] = true
			return g.foundBefore[k]
		}
		commands := slices.Clone(member.Commands)
		for c := range commands {
			commands[c] = filterUndeclared(commands[c], keeps)
		}
		var err error
		members[i], err = member.withCommands(commands)
		if err != nil {
			return nil, err
		}
	}
	restarted := NewGroup(members...)
	restarted.firstRun = g.firstRun
	restarted.foundBefore = found
	return restarted, nil
}

// filterUndeclared returns a script's command without some of the keys that [Repeat] has added to it.
// It retains those for which keeps returns true, and all that the client has declared. Any other
// command is returned as it is.
func filterUndeclared(a args, keeps func(key []byte) bool) args {
	if !isRepetition(Lookup(a[0])) {
		return a
	}
	keys, err := countedKeys(a)
	if err != nil {
		return a // eval reports the error when the command runs
	}
	s := Script{Keys: keys, Args: a[3+len(keys):]}
	if !s.takeRepetition() {
		return a
	}
	declared := len(s.Keys)
	kept := slices.Clone(s.Keys)
	for _, key := range keys[declared:] {
		if keeps(key) {
			kept = append(kept, key)
		}
	}
	return repetition(a, kept, uint64(declared), s.Seed)
}
