package driver

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"github.com/skshohagmiah/clusterkit/test/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// places has the files for each kind of data, in the data directory of a node.
var places = map[nemesis.Part]string{
	nemesis.Log:   "kv/log/*.wal",
	nemesis.Table: "kv/data/*.sst",
}

// Damage flips bits in the first half of a file. At the very end of a log,
// damage would look like a write that was interrupted.
func (r *Real) Damage(node string, part nemesis.Part, random *rand.Rand) (string, error) {
	i, err := r.cluster.Index(node)
	if err != nil {
		return "", err
	}
	if part == nemesis.LogEnd {
		return r.loseLogEnd(i, random)
	}
	files, err := filepath.Glob(filepath.Join(r.cluster.Nodes()[i].DataDir, places[part]))
	if err != nil || len(files) == 0 {
		return "", errors.Join(err, nemesis.ErrNoPlace)
	}
	slices.Sort(files)
	file := files[0]
	content, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	end := len(content)
	for end > 0 && content[end-1] == 0 {
		end--
	}
	if end < smallest {
		return "", nemesis.ErrNoPlace
	}
	at := end/4 + random.IntN(end/4)
	for i := at; i < at+damaged; i++ {
		content[i] ^= byte(1 + random.IntN(255))
	}
	return fmt.Sprintf("%s of %s at %d", filepath.Base(file), node, at), os.WriteFile(file, content, 0o600)
}

// loseLogEnd overwrites the last few KB of a log with random bytes or with
// zeros.
func (r *Real) loseLogEnd(i int, random *rand.Rand) (string, error) {
	lost := make([]byte, (1+random.IntN(mostLost))<<10)
	if random.IntN(2) == 0 {
		for i := range lost {
			lost[i] = byte(random.Uint32())
		}
	}
	where, err := r.cluster.OverwriteLogEnd(i, lost)
	if errors.Is(err, localcluster.ErrNoLog) {
		return "", nemesis.ErrNoPlace
	}
	return where, err
}

// mostLost is the maximum number of KB that a log loses.
const mostLost = 64

// damaged is the number of bytes that Damage changes. smallest is the minimum
// size of a file that it changes.
const (
	damaged  = 16
	smallest = 1 << 10
)

// StartDamaged starts a node that may refuse its data. It answers probes before it has read them,
// so only a cluster that is in sync shows that it has accepted them.
func (r *Real) StartDamaged(ctx context.Context, node string) (refused bool, err error) {
	if err = r.Start(ctx, node); err == nil {
		err = r.AwaitInSync(ctx)
	}
	if err == nil || r.Running(node) {
		return false, err
	}
	return true, nil
}
