package command

import (
	"bytes"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The primary checks the permits of the plan's requests. A member that lost its permit when it gained
// keys could commit after a revocation.
func TestAMemberKeepsItsMessageWhileItsKeysChange(t *testing.T) {
	sent := message.Request{
		Commands: []args{bytes.Fields([]byte("eval source 1 declared"))},
		Database: 3,
		Channels: []string{"news"},
		Permit:   &message.Permit{Node: "a"},
	}
	member := new(Request)
	if err := member.Parse(sent, nil); err != nil {
		t.Fatal(err)
	}
	member.Extends = true
	extended := finding(t, NewGroup(member), "found")
	restarted, err := extended.Restart()
	if err != nil {
		t.Fatal(err)
	}

	for name, group := range map[string]*Group{"extended": extended, "restarted": restarted} {
		plan := group.Plan(nil, nil)
		requests := 0
		for r := range plan.Requests {
			requests++
			if r.Permit != sent.Permit || r.Database != sent.Database || len(r.Channels) != 1 {
				t.Errorf("the %s group has the request %+v", name, r.Request)
			}
		}
		if requests != 1 {
			t.Errorf("the %s group has %d requests", name, requests)
		}
	}
}
