package execute

import (
	"errors"
	"fmt"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// scannedNode is a [node] as a primary or a follower.
type scannedNode struct {
	*node
	isPrimary bool
}

func (n scannedNode) IsLeasedPrimary() bool { return n.isPrimary }

func (scannedNode) Requests() *Partition { return new(Partition) }

func TestACleanScanAvoidsUncommittedWritesOnlyOnAFollower(t *testing.T) {
	n := newNode(t)
	n.write("k/committed")
	n.log("k/logged")
	n.log("other")
	for isPrimary, want := range map[bool]string{false: `["k/logged"] 102000`, true: `[] 100000`} {
		s, err := BeginCleanScan(n, scannedNode{n, isPrimary}, []byte("k/"))
		if got := fmt.Sprintf("%q %d", s.Dirty, s.Horizon); err != nil || got != want {
			t.Errorf("primary %t: the dirty keys and the horizon are %s, %v, want %s", isPrimary, got, err, want)
		}
	}
}

func TestACleanScanNeedsTheSameCurrentReplicaThroughout(t *testing.T) {
	n := newNode(t)
	n.write("k")
	begin := func() (CleanScan, error) { return BeginCleanScan(n, scannedNode{node: n}, nil) }
	for name, change := range map[string]func(){
		"a lost lease": func() { n.isCurrent = false },
		"an intent": func() {
			idAndKey := []byte{1, 1, 1, 1, 1, 'k'}
			intent := effect.Effect{Kind: effect.Set, Key: []byte{txn.IntentSpace, 0}, Value: idAndKey}
			if err := n.dirty.Logged(n.lsn+1, []effect.Effect{intent}); err != nil {
				t.Fatal(err)
			}
		},
		"a snapshot": func() { n.dirty.Replaced(n.lsn) },
	} {
		n.isCurrent = true
		s, err := begin()
		if err != nil || s.Confirm() != nil {
			t.Fatalf("before %s: %v, %v", name, err, s.Confirm())
		}
		change()
		if err := s.Confirm(); !errors.Is(err, ErrAskPrimary) {
			t.Errorf("after %s: %v", name, err)
		}
	}

	n.isCurrent = true
	if _, err := begin(); err != nil { // it loads the intents
		t.Fatal(err)
	}
	n.isCurrent = false
	if _, err := begin(); !errors.Is(err, ErrAskPrimary) {
		t.Errorf("a replica that is not current begins a scan: %v", err)
	}
}
