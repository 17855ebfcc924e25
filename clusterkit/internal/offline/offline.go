// Package offline rewrites the data directory of a stopped node, without a network. [Fork] makes a
// second cluster of copied directories. [Recover] makes a new cluster of the nodes that are left
// after a majority was lost. [ConvertProtocol0] converts the files of release 0.0.1.
//
// Both mark the directory before their first step, and remove the mark after their last one. A node
// does not start on a marked directory, so an interrupted call can be repeated.
package offline

import "github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"

// CheckFinished returns an error if a fork or a recovery of the directory was interrupted.
func CheckFinished(path string, id datadir.Identity) error {
	if id.Forking != "" {
		return errPartlyForked(path, id)
	}
	if len(id.Recovering) > 0 {
		return errPartlyRecovered(path, id)
	}
	return nil
}
