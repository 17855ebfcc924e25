package datadir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// calledFile records that another cluster has called for this node. It is not part of the
// identity, so that an operator can delete it.
const calledFile = "clusterkit-called.json"

type calledRecord struct {
	Cluster string `json:"cluster"`
}

// CalledBy returns the cluster that has called for the node of a directory, or "".
func CalledBy(path string) (string, error) {
	name := filepath.Join(path, calledFile)
	data, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	var record calledRecord
	if err == nil {
		err = json.Unmarshal(data, &record)
	}
	if err != nil {
		return "", fault.DataDir("%q cannot be read: %w: restore or delete the file", name, err)
	}
	return record.Cluster, nil
}

// RecordCall makes [CalledBy] return the cluster.
func (d *Dir) RecordCall(cluster string) error {
	name := filepath.Join(d.Path, calledFile)
	data, err := json.Marshal(calledRecord{Cluster: cluster})
	if err == nil {
		err = durablefs.WriteFile(name, append(data, '\n'))
	}
	if err != nil {
		return fault.DataDir("%q cannot be written: %w: check free space and access", name, err)
	}
	return nil
}

// SecondCluster returns the error of a node that has created a cluster, although another one calls for it.
func SecondCluster(path, nodeID, caller string) error {
	return fault.DataDir("%q has %w: cluster %s expects %s at this address with another disk. "+
		"To rejoin that cluster, move the directory aside and start with an empty one. "+
		"To keep or export the data of this directory, stop that cluster or choose other ports, and delete %q",
		path, fault.ErrSecondCluster, caller, nodeID, filepath.Join(path, calledFile))
}
