package replicated

import (
	"fmt"
	"os"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/engine"
)

// Footprint implements [engine.Storage]. A replica has the size of its snapshot. The files that
// replace a snapshot exist only briefly, so they count as reclaimable.
func (a *machines[S]) Footprint() (f engine.Footprint, known bool) {
	files, err := os.ReadDir(a.dir)
	if err != nil {
		return f, false
	}
	f.Replicas = map[int]int64{}
	var copying []int
	for _, file := range files {
		var id int
		if _, err := fmt.Sscanf(file.Name(), "partition-%d"+snapshotSuffix, &id); err != nil {
			continue
		}
		info, err := file.Info()
		if err != nil {
			continue // it was removed meanwhile
		}
		switch {
		case strings.HasSuffix(file.Name(), snapshotSuffix):
			f.Replicas[id] = info.Size()
		case strings.HasSuffix(file.Name(), loadSuffix):
			f.Copies += info.Size()
			copying = append(copying, id)
		default:
			f.Reclaimable += info.Size()
		}
	}
	for _, id := range copying {
		f.Copies += f.Replicas[id]
		delete(f.Replicas, id)
	}
	return f, true
}
