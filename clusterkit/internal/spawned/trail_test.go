package spawned

import "testing"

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
