package replicatedreader

import (
	"encoding/binary"
	"hash/crc32"
	"os"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/wal"
)

// disk describes the files of a replica.
type disk struct {
	// epochs has the epoch of each entry of the log, from LSN 1 on.
	epochs          []uint64
	commit          uint64
	stored, pending partition.Position
}

func (d disk) inspect(t *testing.T) *replica {
	t.Helper()
	log := wal.Recovered{Commit: d.commit}
	for _, epoch := range d.epochs {
		if epoch != log.Last.Epoch {
			log.Runs = append(log.Runs, wal.Run{Epoch: epoch, First: log.Last.LSN + 1})
		}
		log.Last = at(epoch, log.Last.LSN+1)
	}
	n := &node{dataDir: t.TempDir(), log: &wal.Reader{Recovery: &wal.Recovery{Partitions: map[uint32]wal.Recovered{0: log}}}}
	if err := os.MkdirAll(n.path("state"), 0o700); err != nil {
		t.Fatal(err)
	}
	writeEmptySnapshot(t, n.path("state", "partition-0.snapshot"), d.stored)
	writeEmptySnapshot(t, n.path("state", "partition-0.snapshot.pending"), d.pending)
	return inspectReplica(n, 0)
}

func writeEmptySnapshot(t *testing.T, name string, p partition.Position) {
	t.Helper()
	if p.LSN == 0 {
		return
	}
	b, err := binary.Append(nil, binary.LittleEndian, header{Magic: [4]byte([]byte(magic)), At: p})
	if err != nil {
		t.Fatal(err)
	}
	b = b[:headerSize-crc32.Size]
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

func at(epoch, lsn uint64) partition.Position { return partition.Position{Epoch: epoch, LSN: lsn} }

func TestAReplicaStartsFromTheLatestSnapshotThatItsLogContinues(t *testing.T) {
	log := []uint64{1, 1, 2, 2}
	for name, test := range map[string]struct {
		disk       disk
		start, end partition.Position
	}{
		"no snapshot":                {disk{epochs: log}, at(0, 0), at(2, 4)},
		"a pending snapshot":         {disk{epochs: log, stored: at(1, 1), pending: at(2, 3)}, at(2, 3), at(2, 4)},
		"one with a replaced entry":  {disk{epochs: log, stored: at(1, 1), pending: at(1, 3)}, at(1, 1), at(2, 4)},
		"one that the log lacks":     {disk{epochs: log, stored: at(1, 1), pending: at(2, 5)}, at(1, 1), at(2, 4)},
		"an older one":               {disk{epochs: log, stored: at(2, 3), pending: at(1, 2)}, at(2, 3), at(2, 4)},
		"a copy before the log ends": {disk{epochs: log, stored: at(3, 3)}, at(3, 3), at(3, 3)},
		"a copy after the log":       {disk{epochs: log, stored: at(2, 9), pending: at(2, 4)}, at(2, 9), at(2, 9)},
	} {
		if r := test.disk.inspect(t); r.start.at != test.start || r.end != test.end || r.unusable != nil {
			t.Errorf("%s: from %v to %v, %v; want from %v to %v", name, r.start.at, r.end, r.unusable, test.start, test.end)
		}
	}
}

func TestTheMostUpToDateReplicasAreChosen(t *testing.T) {
	for name, test := range map[string]struct {
		disks []disk
		// want has the indexes of the candidates, or is nil for an error.
		want []int
	}{
		"the longer log":            {[]disk{{epochs: []uint64{1}}, {epochs: []uint64{1, 1}}}, []int{1}},
		"the later epoch":           {[]disk{{epochs: []uint64{1, 1, 1}, commit: 1}, {epochs: []uint64{1, 2}}}, []int{1}},
		"the later snapshot first":  {[]disk{{epochs: []uint64{1, 1}}, {epochs: []uint64{1, 1}, stored: at(1, 2)}}, []int{1, 0}},
		"a replaced commit":         {[]disk{{epochs: []uint64{1, 1}, commit: 2}, {epochs: []uint64{1, 2, 2}}}, nil},
		"a snapshot beyond the log": {[]disk{{epochs: []uint64{1, 1, 1}, stored: at(1, 3)}, {epochs: []uint64{1, 2}}}, nil},
		"no replica":                {nil, nil},
	} {
		var replicas []*replica
		for _, d := range test.disks {
			replicas = append(replicas, d.inspect(t))
		}
		candidates, err := mostUpToDate(replicas)
		var got []int
		for _, r := range candidates {
			got = append(got, slices.Index(replicas, r))
		}
		if !slices.Equal(got, test.want) || (err != nil) != (test.want == nil) {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, test.want)
		}
	}
}
