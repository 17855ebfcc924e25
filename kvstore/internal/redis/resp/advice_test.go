package resp

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/rediscommand"
)

func TestEachCommandRunsOverHTTPOrHasAdvice(t *testing.T) {
	for name, r := range commandTable(true) {
		script, scripted := rediscommand.Scripted(name)
		runs := r.run == nil || scripted
		if advice := rediscommand.Advice(name); runs == (advice != "") {
			t.Errorf("%s: runs over HTTP is %v, and the advice is %q: correct package rediscommand", name, runs, advice)
		}
		if scripted && (!r.Takes(1+script.MinArgs) || !r.Takes(1+script.MaxArgs) || r.Takes(script.MinArgs)) {
			t.Errorf("%s has the arity %d here, and %+v over HTTP", name, r.Arity, script)
		}
	}
}
