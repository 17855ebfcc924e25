package membership

import (
	"regexp"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/admission"
)

var oldOtherCluster = regexp.MustCompile(`this node belongs to cluster (\S+), not (\S+)`)

// rewordOtherCluster returns the text of a rejected announcement. Nodes up to release 0.5.0 call
// themselves "this node" in it, which swaps the two clusters in the log of the rejected node.
func rewordOtherCluster(err error) string {
	return oldOtherCluster.ReplaceAllString(err.Error(), admission.OtherCluster("${2}", "${1}"))
}
