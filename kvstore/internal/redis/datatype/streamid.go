package datatype

import (
	"bytes"
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

type streamID = collection.StreamID

var (
	highestID = streamID{Millis: math.MaxUint64, Seq: math.MaxUint64}

	errStreamID = arg.Refuse("Invalid stream ID specified as stream command argument")
)

// parseID parses the ID of a record in a stream, such as "1700000000000-3". If the text has no
// second part, the ID gets the sequence number seq.
func parseID(text []byte, seq uint64) (streamID, error) {
	const maxIDBytes = 127
	first, second, hasSeq := bytes.Cut(arg.BeforeNUL(text), []byte("-"))
	millis, ok := parseIDPart(first)
	if ok && hasSeq {
		seq, ok = parseIDPart(second)
	}
	if !ok || len(text) > maxIDBytes {
		return streamID{}, errStreamID
	}
	return streamID{Millis: millis, Seq: seq}, nil
}

func parseIDPart(text []byte) (n uint64, ok bool) {
	if signed, err := arg.Integer(text); err == nil {
		return uint64(signed), signed >= 0
	}
	return arg.Unsigned(bytes.TrimLeft(text, arg.Spaces))
}

// idBound is an end of a range of IDs.
type idBound struct {
	id        streamID
	exclusive bool
}

func parseIDBound(text []byte, end End) (b idBound, err error) {
	switch string(text) {
	case "-":
		return idBound{}, nil
	case "+":
		return idBound{id: highestID}, nil
	}
	var seq uint64
	if end == Back {
		seq = math.MaxUint64
	}
	text, b.exclusive = bytes.CutPrefix(text, []byte("("))
	b.id, err = parseID(text, seq)
	switch {
	case err != nil, !b.exclusive:
		return b, err
	case end == Front && b.id == highestID:
		return b, arg.Refuse("invalid start ID for the interval")
	case end == Back && b.id == streamID{}:
		return b, arg.Refuse("invalid end ID for the interval")
	default:
		return b, nil
	}
}

func idReply(id streamID) reply { return message.Value(id.Append(nil)) }

// newID is the ID argument of XADD. The store chooses the parts that are a star: both for "*", and
// only the sequence number for "5-*".
type newID struct {
	streamID
	anyMillis, anySeq bool
}

func parseNewID(text []byte) (id newID, err error) {
	if string(text) == "*" {
		return newID{anyMillis: true, anySeq: true}, nil
	}
	if millis, ok := bytes.CutSuffix(text, []byte("-*")); ok && !bytes.Contains(millis, []byte("-")) {
		text = millis
		id.anySeq = true
	}
	id.streamID, err = parseID(text, 0)
	return id, err
}

// after returns the ID that XADD gives its record, in a stream whose last ID is last. It fills in
// the parts that were a star, and returns an error unless the result is above last. now has the
// milliseconds since 1970.
func (id newID) after(last streamID, now int64) (streamID, error) {
	if last == highestID {
		return last, arg.Refuse("The stream has exhausted the last possible ID, unable to add more items")
	}
	next := id.streamID
	if id.anyMillis {
		next.Millis = max(uint64(max(now, 0)), last.Millis)
	}
	if id.anySeq && next.Millis == last.Millis {
		next.Seq = last.Seq + 1
		if next.Seq == 0 && id.anyMillis {
			next.Millis++
		}
	}
	if next.Compare(last) <= 0 {
		return last, arg.Refuse("The ID specified in XADD is equal or smaller than the target stream top item")
	}
	return next, nil
}
