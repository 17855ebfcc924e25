package datatype

import (
	"cmp"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands that change a stream.

func openStream(tx *command.Tx, key []byte) (collection.Stream, error) {
	c, err := tx.Open(key, valuetype.Stream)
	return collection.Stream{Collection: c}, err
}

// openExistingStream is like openStream, and returns an error for an absent key.
func openExistingStream(tx *command.Tx, key []byte) (collection.Stream, error) {
	if _, found := tx.Type(key); !found {
		return collection.Stream{}, errNoKey
	}
	return openStream(tx, key)
}

// A record is what Redis calls an entry of a stream. With the option ~, Redis trims only whole
// blocks of 100 records, and at most LIMIT records in one command. This store imitates that. The
// default limit of XADD is lower than that of XTRIM, so that its trimming always fits into one log
// entry. Otherwise XADD could fail on a stream that is far above its MAXLEN.
const (
	blockRecords     = 100
	defaultTrimLimit = 100 * blockRecords
	defaultAddLimit  = 5 * blockRecords
)

// trimming has the options with which XADD and XTRIM remove old records of a stream: MAXLEN|MINID
// [=|~] threshold [LIMIT count].
type trimming struct {
	// excess returns how many of a stream's oldest records MAXLEN or MINID asks to remove. It is
	// nil if the command has neither option.
	excess      func(collection.Stream) int
	approximate bool
	// limit is the option LIMIT, the most records to remove. 0 stands for no limit.
	limit    int
	hasLimit bool
}

// parseOption parses MAXLEN, MINID or LIMIT at the beginning of a, and returns the arguments after
// it. If a begins with none of these, it returns a unchanged.
func (t *trimming) parseOption(a args) (rest args, err error) {
	switch {
	case len(a) < 2:
		return a, nil
	case arg.Is(a[0], "LIMIT"):
		t.hasLimit = true
		t.limit, err = arg.Int(a[1])
		if t.limit < 0 {
			err = arg.Refuse("The LIMIT argument must be >= 0.")
		}
		return a[2:], err
	case !arg.Is(a[0], "MAXLEN") && !arg.Is(a[0], "MINID"):
		return a, nil
	case t.excess != nil:
		return nil, arg.Refuse("syntax error, MAXLEN and MINID options at the same time are not compatible")
	}
	rest = a[1:]
	if sign := string(rest[0]); len(rest) > 1 && (sign == "~" || sign == "=") {
		t.approximate = sign == "~"
		rest = rest[1:]
	}
	return rest[1:], t.parseThreshold(a[0], rest[0])
}

func (t *trimming) parseThreshold(strategy, threshold []byte) error {
	if arg.Is(strategy, "MINID") {
		id, err := parseID(threshold, 0)
		t.excess = func(s collection.Stream) int { return s.CountBelow(id, false) }
		return err
	}
	length, err := arg.Int(threshold)
	if length < 0 {
		return arg.Refuse("The MAXLEN argument must be >= 0.")
	}
	t.excess = func(s collection.Stream) int { return max(0, s.Len()-length) }
	return err
}

// check returns an error if the options do not fit together. required is set for XTRIM, which must
// have MAXLEN or MINID.
func (t *trimming) check(required bool) error {
	switch {
	case t.excess == nil && t.limit != 0:
		return arg.Refuse("syntax error, LIMIT cannot be used without specifying a trimming strategy")
	case t.excess == nil && required:
		return arg.Refuse("syntax error, XTRIM must be called with a trimming strategy")
	case t.hasLimit && !t.approximate:
		return arg.Refuse("syntax error, LIMIT cannot be used without the special ~ option")
	default:
		return nil
	}
}

// apply trims a stream, and returns the number of records that it has removed.
func (t *trimming) apply(s collection.Stream, defaultLimit int) int {
	if t.excess == nil {
		return 0
	}
	count := t.excess(s)
	if t.approximate {
		limit := defaultLimit
		if t.hasLimit {
			limit = cmp.Or(t.limit, count)
		}
		count = min(count, limit)
		// Only whole blocks go, unless all records do: the last block may be shorter.
		if count < s.Len() {
			count -= count % blockRecords
		}
	}
	s.Trim(count)
	return count
}

// addition has the arguments of XADD.
type addition struct {
	trimming
	needsStream bool
	id          newID
	fields      args
}

func parseAddition(a args) (add addition, err error) {
	for len(a) > 0 {
		rest, err := add.parseOption(a)
		if err != nil {
			return add, err
		}
		if len(rest) < len(a) {
			a = rest
			continue
		}
		if !arg.Is(a[0], "NOMKSTREAM") {
			break
		}
		add.needsStream = true
		a = a[1:]
	}
	if len(a) > 0 {
		add.fields = a[1:]
		add.id, err = parseNewID(a[0])
	}
	switch err = cmp.Or(err, add.check(false)); {
	case err != nil:
		return add, err
	case len(add.fields) == 0, len(add.fields)%2 != 0:
		return add, arg.ErrArity("xadd")
	case add.id == newID{}:
		return add, arg.Refuse("The ID specified in XADD must be greater than 0-0")
	default:
		return add, nil
	}
}

// XAdd implements XADD key [NOMKSTREAM] [trimming] id field value [field value ...].
func XAdd(tx *command.Tx, a args) (reply, error) {
	add, err := parseAddition(a[2:])
	if err != nil {
		return reply{}, err
	}
	if _, found := tx.Type(a[1]); !found && add.needsStream {
		return reply{}, nil
	}
	s, err := openStream(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	id, err := add.id.after(s.State().LastID, tx.Now())
	if err != nil {
		return reply{}, err
	}
	s.Append(collection.Record{ID: id, Fields: add.fields})
	add.apply(s, defaultAddLimit)
	tx.Save(a[1], s.Collection)
	return idReply(id), nil
}

// XTrim implements XTRIM key trimming.
func XTrim(tx *command.Tx, a args) (reply, error) {
	var t trimming
	for options := a[2:]; len(options) > 0; {
		rest, err := t.parseOption(options)
		if err != nil {
			return reply{}, err
		}
		if len(rest) == len(options) {
			return reply{}, arg.ErrSyntax
		}
		options = rest
	}
	if err := t.check(true); err != nil {
		return reply{}, err
	}
	s, err := openStream(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	removed := t.apply(s, defaultTrimLimit)
	tx.Save(a[1], s.Collection)
	return message.Number(removed), nil
}

// XDel implements XDEL key id [id ...].
func XDel(tx *command.Tx, a args) (reply, error) {
	if _, found := tx.Type(a[1]); !found {
		return message.Number(0), nil
	}
	s, err := openStream(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	deleted := 0
	for _, text := range a[2:] {
		id, err := parseID(text, 0)
		if err != nil {
			return reply{}, err
		}
		if s.Delete(id) {
			deleted++
		}
	}
	tx.Save(a[1], s.Collection)
	return message.Number(deleted), nil
}

// XSetID implements XSETID key id [ENTRIESADDED count] [MAXDELETEDID id].
func XSetID(tx *command.Tx, a args) (reply, error) {
	wanted, hasAdded, err := parseStreamState(a[2:])
	if err != nil {
		return reply{}, err
	}
	s, err := openExistingStream(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	state := s.State()
	switch {
	case s.CountBelow(wanted.LastID, true) < s.Len():
		return reply{}, arg.Refuse("The ID specified in XSETID is smaller than the target stream top item")
	case hasAdded && wanted.Added < uint64(s.Len()):
		return reply{}, arg.Refuse("The entries_added specified in XSETID is smaller than the target stream length")
	}
	if !hasAdded {
		wanted.Added = state.Added
	}
	wanted.MaxDeletedID = cmp.Or(wanted.MaxDeletedID, state.MaxDeletedID)
	if wanted != state {
		s.SetState(wanted)
		tx.Save(a[1], s.Collection)
	}
	return message.OK, nil
}

func parseStreamState(a args) (state collection.StreamState, hasAdded bool, err error) {
	state.LastID, err = parseID(a[0], 0)
	for options := a[1:]; err == nil && len(options) > 0; options = options[2:] {
		switch {
		case len(options) > 1 && arg.Is(options[0], "ENTRIESADDED"):
			var added int64
			added, err = arg.Integer(options[1])
			if added < 0 {
				err = arg.Refuse("entries_added must be positive")
			}
			state.Added = uint64(added)
			hasAdded = true
		case len(options) > 1 && arg.Is(options[0], "MAXDELETEDID"):
			state.MaxDeletedID, err = parseID(options[1], 0)
			if state.LastID.Compare(state.MaxDeletedID) < 0 {
				err = arg.Refuse("The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
			}
		default:
			return state, false, arg.ErrSyntax
		}
	}
	return state, hasAdded, err
}
