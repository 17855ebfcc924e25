package replication

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"iter"
	"math"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/varint"
)

// A frame has this format:
//
//	length of the body (4 bytes) | CRC-32C of the body (4 bytes) | body
//	body    = protocol version of the cluster (1 byte) | message ...
//	message = partition | kind | status | from | to | epoch | prev epoch |
//	          prev lsn | commit | durable | hint epoch | hint lsn | round |
//	          number of entries | entry ...
//	entry   = epoch | length | data
//
// All numbers of messages and entries are unsigned varints. from and to are the
// incarnations of the members. Their nodes and stores are known from the
// connection. The LSNs of the entries follow prev. An entry that is too large for a message
// is sent in parts: see parts.go. Package protocol says how to change the format.
const (
	headerBytes = 8
	// maxFrameBytes limits the memory that a peer can make this node allocate. It
	// is more than frameTarget, maxQueued answers, one message and one part together.
	maxFrameBytes = 16 << 20
	// maxMessageBytes limits the entries of one message, where each counts with
	// entryCost in addition to its data. This node writes the entries of a message
	// to the log as a whole. Senders put at most 1 MiB into a
	// message, but count only 24 bytes for each entry.
	maxMessageBytes = 4 << 20
	entryCost       = 64
	// minEntryBytes is the minimum size of an entry in a body.
	minEntryBytes = 2
	// maxNumber limits epochs, LSNs and rounds, so that calculations with them
	// cannot overflow.
	maxNumber = 1 << 62
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Envelope is a message with its partition.
type Envelope struct {
	Partition uint32
	Message   partition.Message
}

// beginFrame resets buf to an empty frame in the format of a protocol version.
func beginFrame(buf []byte, version int) []byte {
	return append(buf[:0], 0, 0, 0, 0, 0, 0, 0, 0, byte(version))
}

// finishFrame fills in the header of the frame.
func finishFrame(buf []byte) {
	binary.LittleEndian.PutUint32(buf, uint32(len(buf)-headerBytes))
	binary.LittleEndian.PutUint32(buf[4:], crc32.Checksum(buf[headerBytes:], castagnoli))
}

func appendMessage(buf []byte, part uint32, m *partition.Message) []byte {
	for _, v := range [...]uint64{
		uint64(part), uint64(m.Kind), uint64(m.Status), m.From.Incarnation, m.To.Incarnation,
		m.Epoch, m.Prev.Epoch, m.Prev.LSN, m.Commit, m.Durable, m.Hint.Epoch, m.Hint.LSN, m.Round,
		uint64(len(m.Entries)),
	} {
		buf = binary.AppendUvarint(buf, v)
	}
	for i := range m.Entries {
		e := &m.Entries[i]
		buf = binary.AppendUvarint(buf, e.Epoch)
		buf = binary.AppendUvarint(buf, uint64(len(e.Data)))
		buf = append(buf, e.Data...)
	}
	return buf
}

// readFrame reads one frame and returns its body, which the caller owns. It returns
// io.EOF only if the stream ends between two frames. longest is the length of the longest
// earlier body of the stream. Memory for twice as much is allocated before the data arrive.
func readFrame(r io.Reader, longest int) ([]byte, error) {
	var header [headerBytes]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(header[:])
	if size == 0 || size > maxFrameBytes {
		return nil, Reject(BadLength, "body of %d bytes, at most %d are allowed", size, maxFrameBytes)
	}
	frame, err := httpkit.ReadBody(r, int(size), 2*longest)
	if err != nil {
		return nil, err
	}
	if sum := crc32.Checksum(frame, castagnoli); sum != binary.LittleEndian.Uint32(header[4:]) {
		return nil, Reject(BadChecksum, "the checksum does not match")
	}
	if v := int(frame[0]); v < protocol.OldestPeer || v > protocol.Latest {
		return nil, Reject(UnknownVersion, "protocol version %d, this program knows %d to %d", v, protocol.OldestPeer, protocol.Latest)
	}
	return frame, nil
}

// messages decodes the messages of a body. At the first invalid message it yields
// an error and ends. from and to complete the members of each message. The data of
// the entries point into the body. A message is validated before memory is
// allocated for its entries. Parts go to the joiner of the connection, and only the
// last one yields a message.
func messages(body []byte, from, to Peer, parts *joiner) iter.Seq2[Envelope, error] {
	return func(yield func(Envelope, error) bool) {
		d := decoder{Reader: varint.Reader{Rest: body[1:]}}
		for len(d.Rest) > 0 {
			env, err := d.message(from, to)
			if err == nil && env.Message.Kind == kindPart {
				var complete bool
				complete, err = parts.add(&d, &env)
				if err == nil && !complete {
					continue
				}
			}
			if !yield(env, err) || err != nil {
				return
			}
		}
	}
}

// message decodes the next message.
func (d *decoder) message(from, to Peer) (env Envelope, err error) {
	m := &env.Message
	part := d.Number()
	kind, status := d.Number(), d.Number()
	m.From = partition.Member{Node: from.Node, Store: from.Store, Incarnation: d.Number()}
	m.To = partition.Member{Node: to.Node, Store: to.Store, Incarnation: d.Number()}
	m.Epoch = d.Number()
	m.Prev.Epoch = d.Number()
	m.Prev.LSN = d.Number()
	m.Commit, m.Durable = d.Number(), d.Number()
	m.Hint.Epoch = d.Number()
	m.Hint.LSN = d.Number()
	m.Round = d.Number()
	n := d.Number()
	switch {
	case d.Failed:
		return env, Reject(Malformed, "a message ends early")
	case part > math.MaxUint32:
		return env, Reject(BadPartition, "partition %d", part)
	case kind == 0 || kind > uint64(partition.Credit) && kind != kindPart || status > uint64(partition.Received):
		return env, Reject(Malformed, "message of partition %d has kind %d and status %d", part, kind, status)
	case n > 0 && kind != uint64(partition.Append):
		return env, Reject(Malformed, "message of partition %d and kind %d has %d entries", part, kind, n)
	case max(m.Epoch, m.Prev.Epoch, m.Hint.Epoch) > maxNumber:
		return env, Reject(BadEpoch, "message of partition %d has epochs %d, %d and %d", part, m.Epoch, m.Prev.Epoch, m.Hint.Epoch)
	case max(m.Prev.LSN, m.Commit, m.Durable, m.Hint.LSN, m.Round) > maxNumber:
		return env, Reject(Malformed, "message of partition %d has a number above 2^62", part)
	case n > maxMessageBytes/entryCost:
		return env, Reject(Oversized, "message of partition %d has %d entries, at most %d are allowed", part, n, maxMessageBytes/entryCost)
	case n > uint64(len(d.Rest)/minEntryBytes):
		return env, Reject(Malformed, "message of partition %d has %d entries in %d bytes", part, n, len(d.Rest))
	}
	env.Partition, m.Kind, m.Status = uint32(part), partition.Kind(kind), partition.Status(status)
	return env, d.entries(&env, int(n))
}

// entries decodes the entries of a message. Their epochs must not decrease, from
// the epoch of Prev to the epoch of the message.
func (d *decoder) entries(env *Envelope, n int) error {
	if n == 0 {
		return nil
	}
	m := &env.Message
	m.Entries = make([]partition.Entry, n)
	epoch, size := m.Prev.Epoch, n*entryCost
	for i := range m.Entries {
		e := partition.Entry{Epoch: d.Number(), LSN: m.Prev.LSN + 1 + uint64(i), Data: d.BytesOrNil()}
		if e.Epoch < epoch || e.Epoch > m.Epoch {
			if d.Failed {
				break
			}
			return Reject(BadEpoch, "entry %d of partition %d has epoch %d after %d, in a message of epoch %d", e.LSN, env.Partition, e.Epoch, epoch, m.Epoch)
		}
		epoch, size = e.Epoch, size+len(e.Data)
		m.Entries[i] = e
	}
	switch {
	case d.Failed:
		return Reject(Malformed, "an entry of partition %d ends early", env.Partition)
	case size > maxMessageBytes:
		return Reject(Oversized, "the entries of partition %d take %d bytes, at most %d are allowed", env.Partition, size, maxMessageBytes)
	default:
		return nil
	}
}

// decoder reads the messages of a frame.
type decoder struct {
	varint.Reader
}
