package replication

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// largeAppend returns an Append with the smallest entry that is sent in parts.
func largeAppend(part uint32) Envelope {
	e := appendOf(part, "")
	data := make([]byte, maxMessageBytes-entryCost+1)
	_, _ = rand.NewChaCha8([32]byte{byte(part)}).Read(data) // it cannot fail
	e.Message.Entries[0].Data = data
	e.Message.Round = 1
	return e
}

// Partitions 1 and 2 each send a large entry and then a small one. Partition 3 has a small one.
func TestLargeEntriesDelayOnlyTheirOwnPartitions(t *testing.T) {
	got := make(chan Envelope, 100)
	addr, _ := startReceiver(t, func(e Envelope) { got <- e })
	src := newSource()
	s := startSender(t, addr, src)
	want := []Envelope{appendOf(3, "passes"), largeAppend(1), appendOf(1, "follows"), largeAppend(2), appendOf(2, "follows")}
	src.put(want...)
	for part := range uint32(3) {
		s.Ready(part + 1)
	}
	s.Flush(true)

	heartbeats := map[uint32]int{}
	for len(want) > 0 {
		e := receive(t, got)
		if len(e.Message.Entries) == 0 {
			if heartbeat := appendOf(e.Partition); !reflect.DeepEqual(e, heartbeat) {
				t.Fatalf("a heartbeat is %+v, want %+v", e, heartbeat)
			}
			heartbeats[e.Partition]++
			continue
		}
		if !reflect.DeepEqual(e, want[0]) {
			t.Fatalf("%d bytes of partition %d arrive in place of the entry of partition %d", len(e.Message.Entries[0].Data), e.Partition, want[0].Partition)
		}
		want = want[1:]
	}
	const parts = maxMessageBytes / partBytes
	if heartbeats[1] != parts || heartbeats[2] != 2*parts {
		t.Errorf("the partitions have sent %v heartbeats, want one in each frame while they wait", heartbeats)
	}
}

func TestNewConnectionDoesNotContinueAnEntry(t *testing.T) {
	addr, conns := startPeer(t)
	src := newSource()
	s := startSender(t, addr, src)
	conn := receive(t, conns)
	largest := appendOf(1, "")
	largest.Message.Entries[0].Data = make([]byte, partition.MaxEntryBytes)
	src.put(largest, appendOf(1, "follows"))
	s.Ready(1)
	s.Flush(true)
	next(t, conn)
	conn.Close()

	conn = receive(t, conns)
	receive(t, src.reconnected)
	s.Ready(1)
	s.Flush(true)
	if got := next(t, conn); !reflect.DeepEqual(got, []Envelope{appendOf(1, "follows")}) {
		t.Errorf("the new connection begins with %+v", got)
	}
}

// partOf returns the body of a frame with one part of an entry. The message is of epoch 7.
func partOf(part, epoch, length, offset, size uint64) []byte {
	body := fields(map[int]uint64{fieldPartition: part, fieldKind: kindPart}, 0, epoch, length, offset, size)
	return append(body, make([]byte, size)...)
}

func TestBadPartsAreRefused(t *testing.T) {
	const length = 2*partBytes + 10
	first := partOf(1, 7, length, 0, partBytes)
	for name, test := range map[string]struct {
		reason Reason
		bodies [][]byte
	}{
		"an entry that is too large": {Oversized, [][]byte{partOf(1, 7, partition.MaxEntryBytes+1, 0, partBytes)}},
		"a later epoch":              {BadEpoch, [][]byte{partOf(1, 8, length, 0, partBytes)}},
		"a claim without data":       {Malformed, [][]byte{partOf(1, 7, length, 0, 1)}},
		"an empty entry":             {Malformed, [][]byte{partOf(1, 7, 0, 0, 0)}},
		"more data than the entry":   {Malformed, [][]byte{partOf(1, 7, 5, 0, 6)}},
		"a cut part":                 {Malformed, [][]byte{first[:len(first)-1]}},
		"no first part":              {Malformed, [][]byte{partOf(1, 7, length, partBytes, partBytes)}},
		"a repeated part":            {Malformed, [][]byte{first, first}},
		"a missing part":             {Malformed, [][]byte{first, partOf(1, 7, length, 2*partBytes, 10)}},
		"another partition":          {Malformed, [][]byte{first, partOf(2, 7, length, partBytes, partBytes)}},
		"another length":             {Malformed, [][]byte{first, partOf(1, 7, 2*partBytes, partBytes, partBytes)}},
	} {
		t.Run(name, func(t *testing.T) {
			var parts joiner
			var err error
			for _, body := range test.bodies {
				if err != nil {
					t.Fatalf("a good part is refused: %v", err)
				}
				err = each(ignore)(messages(body, alpha, beta, &parts))
			}
			if refused, ok := errors.AsType[*FrameError](err); !ok || refused.Reason != test.reason {
				t.Errorf("the error is %v, want the reason %s", err, test.reason)
			}
		})
	}
}
