package command

import (
	"bytes"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// finding returns a group after its first member has used more keys.
func finding(t *testing.T, group *Group, keys string) *Group {
	t.Helper()
	s := Script{Keys: args{[]byte("declared")}, Seed: 7, keys: keyUse{missing: bytes.Fields([]byte(keys))}}
	extended, err := group.Extend(&Incomplete{scripts: []incompleteScript{{member: 0, err: s.errUndeclared(0)}}, clock: 42})
	if err != nil {
		t.Fatal(err)
	}
	return extended
}

func TestARestartKeepsOnlyTheKeysThatWereFoundTwice(t *testing.T) {
	member := new(Request)
	command := bytes.Fields([]byte("eval source 1 declared argument"))
	if err := member.Parse(message.Request{Commands: []args{command}}, nil); err != nil {
		t.Fatal(err)
	}
	member.Extends = true

	group := NewGroup(member)
	for _, attempt := range []struct{ finds, want string }{
		{"busy job:1", "declared"},
		{"", "declared"},
		{"busy job:2", "declared busy"},
		{"job:3", "declared busy"},
	} {
		if attempt.finds != "" {
			group = finding(t, group, attempt.finds)
		}
		var err error
		group, err = group.Restart()
		if err != nil {
			t.Fatal(err)
		}
		if got := string(bytes.Join(group.Keys, []byte(" "))); got != attempt.want {
			t.Errorf("after %q, the keys are %q, want %q", attempt.finds, got, attempt.want)
		}
	}

	last := group.Members[0].Commands[0]
	s := Script{Keys: last[3:5], Args: last[5:]}
	if !s.takeRepetition() || len(s.Keys) != 1 || len(s.Args) != 1 || s.Seed != 7 || group.firstRun != 42 {
		t.Errorf("the script has the keys %q, the arguments %q, the seed %d and the time %d", s.Keys, s.Args, s.Seed, group.firstRun)
	}
}
