package command

import (
	"cmp"
	"maps"
	"slices"
)

// This file changes the keys of a [Group] whose scripts use keys that they have not declared.

// maxIncompleteScripts limits the scripts of one member that get further keys from one run. The member is
// parsed again for each.
const maxIncompleteScripts = 256

// Incomplete is the error of a [Group] whose scripts have used keys that it lacks.
type Incomplete struct {
	scripts []incompleteScript
	clock   uint64
}

// incompleteScript is the error of one such script.
type incompleteScript struct {
	member int
	err    error
}

func (*Incomplete) Error() string { return "the scripts keep using keys that they have not declared" }

// Extend returns the group with the keys that it has lacked.
func (g *Group) Extend(incomplete *Incomplete) *Group {
	members := slices.Clone(g.Members)
	for i, script := range incomplete.scripts {
		member := members[script.member]
		repeated, err := member.repeated(script.err)
		switch {
		case err == nil:
			members[script.member] = repeated
		case i == 0: // the later ones have run on guesses, and may not need these keys
			members[script.member] = Refused(member.Label, err)
		}
	}
	extended := NewGroup(members...)
	extended.firstRun = cmp.Or(g.firstRun, incomplete.clock)
	extended.foundBefore = g.foundBefore
	return extended
}

// repeated returns the request with the further keys that the error of an incomplete run names.
func (r *Request) repeated(undeclared error) (*Request, error) {
	commands, err := Repeat(r.Commands, undeclared, r.rights)
	if err != nil {
		return nil, err
	}
	return r.withCommands(commands)
}

// withCommands returns a member that is like r, but has other commands. It keeps all else of the
// client's message, such as the database and the permit.
func (r *Request) withCommands(commands []args) (*Request, error) {
	changed := r.Request
	changed.Commands = commands
	next := new(Request)
	if err := next.Parse(changed, r.rights); err != nil {
		return nil, err
	}
	next.Extends = true
	return next, nil
}

// foundKey is an undeclared key of one member.
type foundKey struct {
	member int
	key    string
}

// Restart returns the group for a new attempt, after it has released its locks. The values that have
// named its undeclared keys may change meanwhile, and other scripts may then need these keys. So a
// member keeps only those that it has found in two attempts.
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

// filterUndeclared returns a command with only some of the keys that [Repeat] has added to it.
func filterUndeclared(a args, keeps func(key []byte) bool) args {
	if !isRepetition(Lookup(a[0])) {
		return a
	}
	keys, err := countedKeys(a)
	if err != nil {
		return a // its run reports that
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
