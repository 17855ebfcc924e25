package exchange

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

var errKeysOnly = errors.New(`no key has a value: run etcdctl get without --keys-only; if all values really are empty, pipe it through jq '.kvs[].value = ""'`)

// readEtcd reads the output of one or more runs of etcdctl get -w json.
func (r *reader) readEtcd() error {
	d := newJSONDecoder(r.text)
	for {
		line, answer := d.beginRow(), etcdAnswer{reader: r, in: d}
		err := d.object(answer.readMember)
		if err == nil {
			err = answer.check()
		}
		if err != nil {
			return ignoreEOF(atLine(line, err))
		}
	}
}

// etcdAnswer is the output of one run. That is a single line of any length, so each of its
// entries counts as a row.
type etcdAnswer struct {
	*reader
	in jsonDecoder
	// count is the number of keys that etcd has in the range, and more says that it sent fewer.
	count, entries         int
	more, known, hasValues bool
}

func (a *etcdAnswer) readMember(name string) error {
	a.known = a.known || name == "header" || name == "kvs"
	if name == "kvs" && a.in.PeekKind() != 'n' {
		return a.in.enclosed('[', ']', a.readEntry)
	}
	value, err := a.in.value()
	switch name {
	case "more":
		a.more = string(value) == "true"
	case "count":
		a.count, _ = strconv.Atoi(string(value)) // it only serves a check
	}
	return err
}

func (a *etcdAnswer) readEntry() error {
	a.in.beginRow()
	a.entries++
	var key, value []byte
	leased := false
	err := a.in.object(func(name string) error {
		text, err := a.in.value()
		switch {
		case err != nil:
		case name == "key":
			key, err = base64.StdEncoding.AppendDecode(nil, text)
		case name == "value":
			a.hasValues = true
			value, err = base64.StdEncoding.AppendDecode(nil, text)
		case name == "lease":
			leased = text != nil && string(text) != "0"
		}
		return err
	})
	if err == nil && len(key) == 0 {
		err = errors.New("the key is missing")
	}
	record := bulk.Record{Key: string(key), Value: value}
	switch {
	case err != nil:
		return fmt.Errorf("entry %d of kvs: %w", a.entries, err)
	case leased:
		return a.addLeased(record)
	}
	return addOrSkip(a.sink, record)
}

// addLeased passes on a key with a lease, or skips it if the user has chosen no lifetime.
func (r *reader) addLeased(record bulk.Record) error {
	if r.LeaseTTL == nil {
		r.sink.Skip(record, "the key has a lease, whose TTL etcdctl does not print; --lease-ttl imports it")
		return nil
	}
	record.TTL = *r.LeaseTTL
	return addOrSkip(r.sink, record)
}

// check refuses an answer that has only a part of the data.
func (a *etcdAnswer) check() error {
	switch {
	case !a.known:
		return errors.New("this is not the output of etcdctl get -w json: omit --format")
	case a.more, a.entries == 0 && a.count > 0:
		return fmt.Errorf("etcd sent only %d of %d keys: run etcdctl get without --limit and --count-only", a.entries, a.count)
	case a.entries > 0 && !a.hasValues: // etcdctl also leaves out a value that is empty
		return errKeysOnly
	}
	return nil
}
