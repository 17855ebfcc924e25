package message

import "encoding/binary"

// Permit allows one attempt of a request to write. It travels with a request whose sender has work to do
// after the commit, such as publishing. If the sender dies or gives up, the permit is revoked. The request
// then cannot enter a log any more, however long it was delayed on its way.
//
// A permit ends with the session of its sender, with the session of its primary, or by a [Revocation].
type Permit struct {
	// Node is the ID of the sender, and Session its incarnation.
	Node    string
	Session uint64
	// Round is the number of revocations that the process of the sender has made before.
	Round uint64
	// PrimarySession is the incarnation of the node to which the attempt goes.
	PrimarySession uint64
}

// Revocation ends the permits of one session whose rounds are below Round.
type Revocation struct {
	Node    string `json:"node"`
	Session uint64 `json:"session"`
	Round   uint64 `json:"round"`
	// MapVersion is that of a map which shows all sessions that these permits name, or their ends.
	MapVersion uint64 `json:"map_version"`
}

// size returns at least the size of the encoding.
func (p *Permit) size() int { return len(p.Node) + 4*binary.MaxVarintLen64 }

func appendPermit(dst []byte, p *Permit) []byte {
	dst = AppendBytes(dst, p.Node)
	dst = binary.AppendUvarint(dst, p.Session)
	dst = binary.AppendUvarint(dst, p.Round)
	return binary.AppendUvarint(dst, p.PrimarySession)
}

func (d *Decoder) permit() *Permit {
	return &Permit{Node: string(d.Bytes()), Session: d.Unsigned(), Round: d.Unsigned(), PrimarySession: d.Unsigned()}
}
