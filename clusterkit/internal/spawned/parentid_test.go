package spawned

import (
	"runtime"
	"testing"
)

func TestWhichIDsLieBetweenTheProbes(t *testing.T) {
	for name, tc := range map[string]struct {
		before, id, after goroutineID
		want              bool
	}{
		"in their batch":                         {36, 37, 38, true},
		"before both":                            {36, 35, 38, false},
		"after both":                             {36, 39, 38, false},
		"on the hook's first processor":          {36, 37, 85, true},
		"on the hook's second processor":         {36, 84, 85, true},
		"on another processor":                   {36, 64, 85, false},
		"at the end of the batch before a probe": {36, 64, 81, true},
	} {
		probes := trail{idBefore: tc.before, idAfter: tc.after}
		if got := probes.isBetweenProbes(tc.id); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}

func TestOneOfManyConnectionsIsNotTheLastChildOfASlowHook(t *testing.T) {
	slow := trail{idBefore: 20, idAfter: 90}
	in := func(function string) stack {
		return stack{frames: []runtime.Frame{{Function: function}}, complete: true}
	}
	orphanOf := func(parent goroutineID) dumped {
		return dumped{stack: in("main.work"), origin: &origin{lostParent: parent, creator: "main.start", firstDump: 1}}
	}
	last := orphanOf(89)
	dump := []dumped{last, {stack: in(nameOf(probe)), id: 90}}
	if !slow.hasParentOf(last.origin, dump) {
		t.Error("the only orphan is not the hook's")
	}
	if slow.hasParentOf(last.origin, append(dump, orphanOf(40), orphanOf(60))) {
		t.Error("one of three orphans of a function is the hook's")
	}
}
