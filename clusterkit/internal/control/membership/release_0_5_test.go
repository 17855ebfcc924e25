package membership

import (
	"errors"
	"strings"
	"testing"
)

func TestRejectionByAnOldNodeNamesTheClustersInOrder(t *testing.T) {
	got := rewordOtherCluster(errors.New("a:8080: another cluster: this node belongs to cluster remote, not local"))
	if want := "a:8080: another cluster: DataDir belongs to cluster local, but JoinAddr points to cluster remote:"; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
