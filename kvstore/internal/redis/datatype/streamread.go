package datatype

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands that read a stream.

// recordReader turns the records of streams into replies. It counts the items and bytes in all of them, so
// that a command that reads several streams stays below the limits in total.
type recordReader struct {
	tx    *command.Tx
	items int
	size  answerSize
	ids   numberTexts
}

func newRecordReader(tx *command.Tx) *recordReader {
	return &recordReader{tx: tx, size: newAnswerSize(tx, 0, 0)}
}

// read returns up to count of the records at the positions from to below to. It begins with the
// oldest if start is [Front], and with the newest if it is [Back]. A count of 0 stands for all.
func (r *recordReader) read(s collection.Stream, from, to int, start End, count int) ([]reply, error) {
	const overhead = 3 // the record, its ID and its list of fields
	length := max(0, to-from)
	first, end := start.span(cmp.Or(count, length), length)
	if err := checkItems(r.tx, r.items+(end-first)*(overhead+2), 1); err != nil {
		return nil, err
	}
	r.size.meter.Expected += end - first
	records := r.tx.Items(end - first)[:0]
	for record := range s.Range(from+first, from+end, start == Back) {
		r.items += overhead + len(record.Fields)
		if err := checkItems(r.tx, r.items, 1); err != nil {
			return nil, err
		}
		id := r.ids.keep(record.ID.Append(r.ids.room()))
		next := message.List(r.tx.Items(2)...)
		next.Items[0] = message.Value(id)
		next.Items[1] = valuesOf(r.tx, message.Array, record.Fields)
		if err := r.size.add(message.Size(next)); err != nil {
			return nil, err
		}
		records = append(records, next)
	}
	return records, nil
}

// XRange implements XRANGE key start end [COUNT count], and XREVRANGE, which begins with the end.
func XRange(start End) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		lowText, highText := a[2], a[3]
		if start == Back {
			lowText, highText = highText, lowText
		}
		low, lowErr := parseIDBound(lowText, Front)
		high, highErr := parseIDBound(highText, Back)
		count, countErr := parseRangeCount(a[4:])
		if err := cmp.Or(lowErr, highErr, countErr); err != nil {
			return reply{}, err
		}
		if _, found := tx.Type(a[1]); !found {
			return message.List(), nil
		}
		s, err := openStream(tx, a[1])
		if err != nil || count <= 0 {
			return nilArray, err
		}
		from := s.CountBelow(low.id, low.exclusive)
		to := s.CountBelow(high.id, !high.exclusive)
		records, err := newRecordReader(tx).read(s, from, to, start, count)
		return message.List(records...), err
	}
}

// parseRangeCount parses [COUNT count].
func parseRangeCount(options args) (count int, err error) {
	count = math.MaxInt
	for option := range slices.Chunk(options, 2) {
		if len(option) < 2 || !arg.Is(option[0], "COUNT") {
			return 0, arg.ErrSyntax
		}
		count, err = arg.Int(option[1])
		if err != nil {
			return 0, err
		}
	}
	return count, nil
}

// Read has the arguments of XREAD.
type Read struct {
	// Keys and IDs are parts of the arguments, and have the same length. The IDs are not checked yet.
	Keys, IDs message.Args
	// Count limits the records of each stream. 0 stands for no limit.
	Count int
	// Blocks is set by the option BLOCK. Its Timeout is 0 for no limit.
	Blocks  bool
	Timeout time.Duration
}

// ParseRead parses XREAD [COUNT count] [BLOCK millis] STREAMS key [key ...] id [id ...]. now is as in [Timeout].
func ParseRead(a message.Args, now int64) (r Read, err error) {
	for options := a[1:]; len(options) > 0 && err == nil; options = options[2:] {
		word := options[0]
		rest := options[1:]
		switch {
		case arg.Is(word, "NOACK"), len(rest) > 1 && arg.Is(word, "GROUP"):
			return Read{}, arg.Refuse("The %s option is only supported by XREADGROUP. You called XREAD instead.", bytes.ToUpper(word))
		case len(rest) == 0:
			return Read{}, arg.ErrSyntax
		case arg.Is(word, "BLOCK"):
			r.Blocks = true
			r.Timeout, err = TimeoutMillis(rest[0], now)
		case arg.Is(word, "COUNT"):
			r.Count, err = arg.Int(rest[0])
			r.Count = max(0, r.Count)
		case !arg.Is(word, "STREAMS"):
			err = arg.ErrSyntax
		case len(rest)%2 != 0:
			err = arg.Refuse("Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.")
		default:
			r.Keys = rest[:len(rest)/2]
			r.IDs = rest[len(rest)/2:]
			return r, nil
		}
	}
	return Read{}, cmp.Or[error](err, arg.ErrSyntax)
}

// XRead implements XREAD. It never waits.
func XRead(tx *command.Tx, a args) (reply, error) {
	r, err := ParseRead(a, tx.Now())
	if err != nil {
		return reply{}, err
	}
	reader := newRecordReader(tx)
	streams := reply{Kind: message.PairMap}
	for i, key := range r.Keys {
		s, err := openStream(tx, key)
		if err != nil {
			return reply{}, err
		}
		from, err := positionAfter(s, r.IDs[i])
		if err != nil {
			return reply{}, err
		}
		records, err := reader.read(s, from, s.Len(), Front, r.Count)
		if err != nil {
			return reply{}, err
		}
		if len(records) > 0 {
			streams.Items = append(streams.Items, message.Value(key), message.List(records...))
		}
	}
	if len(streams.Items) == 0 {
		return nilArray, nil
	}
	return streams, nil
}

// positionAfter returns the position of the first record after an ID of XREAD.
func positionAfter(s collection.Stream, text []byte) (int, error) {
	switch string(text) {
	case "$":
		return s.Len(), nil
	case "+": // the last record
		return max(s.Len()-1, 0), nil
	case ">":
		return 0, arg.Refuse("The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.")
	}
	id, err := parseID(text, 0)
	if err != nil {
		return 0, err
	}
	return s.CountBelow(id, true), nil
}

// XInfo implements XINFO STREAM key [FULL [COUNT count]].
func XInfo(tx *command.Tx, a args) (reply, error) {
	switch subcommand := a[1]; {
	case arg.Is(subcommand, "GROUPS"), arg.Is(subcommand, "CONSUMERS"), arg.Is(subcommand, "HELP"):
		return reply{}, arg.Unsupported("unknown subcommand '%s': streams on this server have no consumer groups, use XINFO STREAM", subcommand)
	case !arg.Is(subcommand, "STREAM"):
		return reply{}, arg.Refuse("unknown subcommand '%s'. Try XINFO HELP.", arg.BeforeNUL(subcommand[:min(len(subcommand), 128)]))
	case len(a) < 3:
		return reply{}, arg.ErrArity("xinfo|stream")
	}
	s, err := openExistingStream(tx, a[2])
	if err != nil {
		return reply{}, err
	}
	switch options := a[3:]; {
	case len(options) == 0:
		return briefInfo(tx, s)
	case len(options) == 1 && arg.Is(options[0], "FULL"):
		return fullInfo(tx, s, defaultInfoRecords)
	case len(options) == 3 && arg.Is(options[0], "FULL") && arg.Is(options[1], "COUNT"):
		count, err := arg.Int(options[2])
		if err != nil {
			return reply{}, err
		}
		return fullInfo(tx, s, count)
	default:
		return reply{}, arg.Refuse("unknown subcommand or wrong number of arguments for '%s'. Try XINFO HELP.", a[1])
	}
}

const defaultInfoRecords = 10

// streamInfo is the reply of XINFO STREAM: a name, its value, the next name, and so on.
type streamInfo []reply

func (info *streamInfo) add(name string, value reply) {
	*info = append(*info, message.Value(name), value)
}

// commonInfo returns the fields that XINFO STREAM has with and without FULL. This store has no
// radix tree, but client libraries expect the two fields about it, so they are 0.
func commonInfo(s collection.Stream) (info streamInfo) {
	var firstID streamID
	for record := range s.Range(0, 1, false) {
		firstID = record.ID
	}
	state := s.State()
	info.add("length", message.Number(s.Len()))
	info.add("radix-tree-keys", message.Number(0))
	info.add("radix-tree-nodes", message.Number(0))
	info.add("last-generated-id", idReply(state.LastID))
	info.add("max-deleted-entry-id", idReply(state.MaxDeletedID))
	info.add("entries-added", message.Number(int64(state.Added)))
	info.add("recorded-first-entry-id", idReply(firstID))
	return info
}

func briefInfo(tx *command.Tx, s collection.Stream) (reply, error) {
	info := commonInfo(s)
	info.add("groups", message.Number(0))
	for end, name := range [...]string{Front: "first-entry", Back: "last-entry"} {
		records, err := newRecordReader(tx).read(s, 0, s.Len(), End(end), 1)
		if err != nil {
			return reply{}, err
		}
		var record reply
		if len(records) > 0 {
			record = records[0]
		}
		info.add(name, record)
	}
	return reply{Kind: message.Map, Items: info}, nil
}

func fullInfo(tx *command.Tx, s collection.Stream, count int) (reply, error) {
	if count < 0 {
		count = defaultInfoRecords
	}
	info := commonInfo(s)
	records, err := newRecordReader(tx).read(s, 0, s.Len(), Front, count)
	info.add("entries", message.List(records...))
	info.add("groups", message.List())
	return reply{Kind: message.Map, Items: info}, err
}
