package replication

import (
	"encoding/binary"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// A large entry is one that exceeds maxMessageBytes. On a link of 100 Mbit/s, it takes up to two
// seconds. In one frame, it would delay the messages of all partitions for that long, and their
// primaries would take the peer for dead. So it travels in parts, one in each frame:
//
//	part = message of kindPart, without entries | epoch | length of the entry | offset | length | data
//
// The message has the other fields of the Append. A connection carries the parts of one entry at a
// time, so the receiver needs memory for only one.
const (
	// kindPart is not a [partition.Kind], because replicas never see a part.
	kindPart = 64
	// partBytes is the length of the data in each part but the last.
	partBytes = 256 << 10
)

// hasLargeEntry reports whether m must be sent in parts. A large entry is always alone in its
// message, because it exceeds [partition.Config.MaxBatchBytes].
func hasLargeEntry(m *partition.Message) bool {
	return len(m.Entries) == 1 && len(m.Entries[0].Data)+entryCost > maxMessageBytes
}

// splitter holds the messages with large entries that a connection has not carried completely.
type splitter struct {
	// waiting has at most one message of each partition, oldest first.
	waiting []Envelope
	// sent is how many bytes of the first one's entry are in frames.
	sent int
}

// holds reports whether a message of the partition waits. Its later Appends must not pass that one,
// or the replica would report a gap, and the primary would send the entry again.
func (s *splitter) holds(part uint32) bool {
	return slices.ContainsFunc(s.waiting, func(e Envelope) bool { return e.Partition == part })
}

// appendHeartbeats adds each waiting message to a frame, without its entry. The replicas answer
// these like any heartbeat, so their primaries do not count them as silent.
func (s *splitter) appendHeartbeats(buf []byte) []byte {
	for _, e := range s.waiting {
		e.Message.Entries = nil
		e.Message.Round = 0 // an early acknowledgement does not count as an answer
		buf = appendMessage(buf, e.Partition, &e.Message)
	}
	return buf
}

// appendPart adds the next part of the first message to a frame. After the last part, it removes
// the message and returns true.
func (s *splitter) appendPart(buf []byte) (_ []byte, last bool) {
	first := s.waiting[0]
	entry := first.Message.Entries[0]
	data := entry.Data[s.sent:min(s.sent+partBytes, len(entry.Data))]

	first.Message.Kind = kindPart
	first.Message.Entries = nil
	buf = appendMessage(buf, first.Partition, &first.Message)
	buf = binary.AppendUvarint(buf, entry.Epoch)
	buf = binary.AppendUvarint(buf, uint64(len(entry.Data)))
	buf = binary.AppendUvarint(buf, uint64(s.sent))
	buf = binary.AppendUvarint(buf, uint64(len(data)))
	buf = append(buf, data...)

	s.sent += len(data)
	if s.sent < len(entry.Data) {
		return buf, false
	}
	s.waiting = slices.Delete(s.waiting, 0, 1)
	s.sent = 0
	return buf, true
}

// joiner collects the parts of the large entry that a connection is receiving.
type joiner struct {
	// of names the entry. data has its parts so far, and is nil between two entries.
	of   largeEntry
	data []byte
}

// largeEntry is what all parts of one entry have in common.
type largeEntry struct {
	partition uint32
	position  partition.Position
	length    uint64
}

// add decodes the rest of a part, whose message is env. After the last part, it makes env the Append
// with the entry, and returns true.
func (j *joiner) add(d *decoder, env *Envelope) (complete bool, err error) {
	m := &env.Message
	of := largeEntry{partition: env.Partition}
	of.position = partition.Position{Epoch: d.Number(), LSN: m.Prev.LSN + 1}
	of.length = d.Number()
	offset := d.Number()
	data := d.BytesOrNil()
	switch {
	case d.Failed:
		return false, Reject(Malformed, "a part of an entry of partition %d ends early", env.Partition)
	case of.length > partition.MaxEntryBytes:
		return false, Reject(Oversized, "an entry of partition %d has %d bytes, at most %d are allowed", env.Partition, of.length, partition.MaxEntryBytes)
	case of.position.Epoch < m.Prev.Epoch || of.position.Epoch > m.Epoch:
		return false, Reject(BadEpoch, "entry %d of partition %d has epoch %d after %d, in a message of epoch %d",
			of.position.LSN, env.Partition, of.position.Epoch, m.Prev.Epoch, m.Epoch)
	case offset != uint64(len(j.data)) || offset > 0 && of != j.of:
		return false, Reject(Malformed, "a part of entry %d of partition %d does not follow the part before it", of.position.LSN, env.Partition)
	case len(data) == 0 || uint64(len(data)) != min(partBytes, of.length-offset):
		return false, Reject(Malformed, "a part of entry %d of partition %d has %d bytes", of.position.LSN, env.Partition, len(data))
	}
	if offset == 0 {
		j.of = of
		j.data = make([]byte, 0, of.length)
	}
	j.data = append(j.data, data...)
	if uint64(len(j.data)) < of.length {
		return false, nil
	}
	m.Kind = partition.Append
	m.Entries = []partition.Entry{{Epoch: of.position.Epoch, LSN: of.position.LSN, Data: j.data}}
	j.data = nil
	return true, nil
}
