package quarantine

import (
	"fmt"
	"slices"
	"strings"
)

// partitionsNamed limits the partitions that one warning names.
const partitionsNamed = 3

// lossFormats take the names of the partitions. kvctl and the console recognize the start of the first.
var lossFormats = map[Loss]string{
	Certain: "acknowledged writes were lost in %s: the cluster has continued without them, and this node keeps its earlier replicas in quarantine",
	Possible: "writes may have been lost in %s: the cluster has continued without the last writes that reached this node, " +
		"which keeps its earlier replicas in quarantine",
	Unlikely: "this node keeps writes to %s in quarantine that were in flight during a crash: " +
		"no client got an acknowledgement for them, unless the disk of another node was restored or has lost data",
}

// Warnings reports the replicas by their loss. advice tells the operator what to do.
func (d *Dir) Warnings(advice string) (warnings []string) {
	replicas := d.List()
	for _, loss := range []Loss{Certain, Possible, Unlikely} {
		if names := partitionsWith(replicas, loss); names != "" {
			warnings = append(warnings, fmt.Sprintf(lossFormats[loss], names)+". "+advice)
		}
	}
	if i := slices.IndexFunc(replicas, func(r Replica) bool { return r.Problem != "" }); i >= 0 {
		warnings = append(warnings, fmt.Sprintf("the quarantined replica %s is not ready for export: %s", replicas[i].ID, replicas[i].Problem))
	}
	return warnings
}

// partitionsWith names the partitions of the replicas with this loss, or returns "" if there are none.
func partitionsWith(replicas []Replica, loss Loss) string {
	var names []string
	for _, r := range replicas {
		if r.Loss == loss {
			names = append(names, fmt.Sprintf("partition-%d", r.Partition))
		}
	}
	names = slices.Compact(names)
	if len(names) > partitionsNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:partitionsNamed], ", "), len(names)-partitionsNamed)
	}
	return strings.Join(names, ", ")
}
