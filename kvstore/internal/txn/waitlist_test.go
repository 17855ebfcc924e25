package txn

import (
	"fmt"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// pipelineOf returns a submission with one request for each of some keys.
func pipelineOf(prefix string, keys int) *Submission {
	s := &Submission{Wake: func() {}}
	for i := range keys {
		s.Requests = append(s.Requests, &command.Request{Needs: command.Needs{Keys: [][]byte{fmt.Append(nil, prefix, i)}}})
	}
	return s
}

func TestGatheredPipelinesShareGroups(t *testing.T) {
	var sizes []int
	w := NewWaitlist(func(g *Group) { sizes = append(sizes, len(g.Submissions)) }, func([]byte) uint32 { return 1 })
	abandoned := pipelineOf("abandoned", 2)
	w.Gather(abandoned)
	for _, prefix := range []string{"a", "b", "c"} {
		w.Gather(pipelineOf(prefix, maxSharedKeys/2))
	}
	if w.Leave(abandoned) || len(sizes) > 0 {
		t.Fatalf("groups have started before the flush: %v", sizes)
	}
	w.Flush()
	w.Flush()
	w.Gather(pipelineOf("a", 1)) // it must wait for its key
	w.Flush()
	if want := []int{2, 1}; !slices.Equal(sizes, want) {
		t.Errorf("the groups have %v submissions, want %v", sizes, want)
	}
}
