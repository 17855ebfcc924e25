package peer_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// surveyOf returns the answer or the error of each node.
func surveyOf(t *testing.T, survey peer.Survey[string, string], self peer.Surveyor, nodes ...topology.Node) (results []string) {
	for _, result := range survey.Run(t.Context(), self, nodes, "") {
		if result.Err != nil {
			result.Answer = result.Err.Error()
		}
		results = append(results, result.Answer)
	}
	return results
}

func TestSurveyAsksADeadNodeOnlyWithoutALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		survey := peer.Survey[string, string]{
			Endpoint: newEndpoint(),
			Local:    func(context.Context, string) (string, error) { return "dead", nil },
			IsFrom:   func(answer string, n *topology.Node) bool { return answer == n.ID },
		}
		mux := http.NewServeMux()
		survey.Register(mux)
		client, addr := start(t, mux)
		survey.Local = func(context.Context, string) (string, error) { return "self", nil }

		down := peer.ErrDown.Error()
		nodes := []topology.Node{{ID: "self"}, {ID: "dead", IP: addr}, {ID: "replaced", IP: addr, Alive: true}}
		for holdsLease, want := range map[bool][]string{true: {"self", down, down}, false: {"self", "dead", down}} {
			self := peer.Surveyor{ID: "self", HoldsLease: holdsLease, Client: client}
			if got := surveyOf(t, survey, self, nodes...); !slices.Equal(got, want) {
				t.Errorf("with a lease %t: got %q, want %q", holdsLease, got, want)
			}
		}
	})
}

// recoverer has Recover as a method, like the router of the store.
type recoverer struct{ err error }

func (r *recoverer) Recover(fail func(error)) {
	if recover() != nil {
		fail(r.err)
	}
}

func TestPanicInASurveyIsTheErrorOfOneNode(t *testing.T) {
	survey := peer.Survey[string, string]{Local: func(context.Context, string) (string, error) { panic("broken") }}
	self := peer.Surveyor{ID: "self", Recover: (&recoverer{errors.New("recovered")}).Recover}
	if got := surveyOf(t, survey, self, topology.Node{ID: "self"}); !slices.Equal(got, []string{"recovered"}) {
		t.Errorf("got %q", got)
	}
}
