package exchange

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// rawRow is a row before the reader knows whether its type is that of Redis, or ordinary data.
type rawRow struct {
	line   int
	fields row
	// extras are the cells that matter only in a file with collections, or of another store.
	extras []extra
	// nested is set if the value is an array or an object in a file of JSON, and not text.
	nested bool
}

// extra is a cell of CSV or a member of a JSON object, with the meaning that it has in a collection.
type extra struct {
	name  string
	field field
	value []byte // nil for null
}

var extrasByName = map[string]field{
	"type": typeName, "redistype": typeName, "keytype": typeName, "datatype": typeName, "valuetype": typeName, "kind": typeName,
	"offset": offset, "length": length, "state": state, "elements": elementsText, "elementsbase64": elementsBase64,
	"field": fieldName, "hashfield": fieldName, "fieldname": fieldName,
	"member": member, "element": member, "content": member,
	"score": score, "id": streamID, "streamid": streamID, "entryid": streamID,
	"index": listIndex, "idx": listIndex, "position": listIndex, "encoding": dataEncoding,
	"expiresin": ttlSeconds, "pttl": ttlMillis, "ttlmillis": ttlMillis,
	"expire": expires, "expireat": expires, "expiretime": expires, "pexpireat": expires, "pexpiretime": expires,
	"database": database, "dbindex": database,
	"flags": anyFlags, "lockindex": consulIndex, "createindex": consulIndex, "modifyindex": consulIndex,
	"createrevision": etcdRevision, "modrevision": etcdRevision, "lease": etcdLease,
	"namespace": consulProperty, "partition": consulProperty, "session": consulProperty,
	"metadata": cloudflareMetadata, "base64": base64Switch, "expirationttl": overridingTTL,
}

// extraNamed returns the meaning that a name has in a collection.
func (o Options) extraNamed(name string) field {
	f := extrasByName[plainName(name)]
	if f == consulIndex && strings.ContainsAny(strings.TrimSpace(name), "_- ") { // Consul writes CreateIndex
		f = anyFlags
	}
	switch {
	case !o.choosesTypeColumn():
		return f
	case strings.EqualFold(strings.TrimSpace(name), strings.TrimSpace(o.TypeColumn)):
		return typeName
	case f == typeName:
		return ignored
	default:
		return f
	}
}

func (e extra) word() string { return string(bytes.TrimSpace(e.value)) }

// has reports whether one of the extras with these meanings has content.
func (raw *rawRow) has(meanings ...field) bool {
	return slices.ContainsFunc(raw.extras, func(e extra) bool { return slices.Contains(meanings, e.field) && len(e.value) > 0 })
}

// lacksValue reports whether the value is absent or null, rather than empty.
func (raw *rawRow) lacksValue() bool {
	return raw.fields[valueText] == nil && raw.fields[valueBase64] == nil
}

// isExported reports whether the row is a line of JSON as kvctl export writes it for a collection.
func (raw *rawRow) isExported() bool {
	return raw.lacksValue() && raw.has(elementsText, elementsBase64)
}

// hasRedisType reports whether the row is from a typed file, or from CSV with the column content.
func (raw *rawRow) hasRedisType(typed bool) bool { return typed || raw.fields[typeName] != nil }

// typeCell returns the extra with the type, or one without a name. Of several, such as type and
// data_type, it prefers one that names a type of Redis, and then the one that is called type.
func (raw *rawRow) typeCell() (best extra) {
	rank := func(e extra) (points int) {
		if e.word() != "" && isRedisType(e.word()) {
			points += 2
		}
		if plainName(e.name) == "type" {
			points++
		}
		return points
	}
	for _, e := range raw.extras {
		if e.field == typeName && (best.name == "" || rank(e) > rank(best)) {
			best = e
		}
	}
	return best
}

// add passes a row to the sink, or rejects it. typed says that its type is that of Redis even if it
// has a value.
func (r *reader) add(raw *rawRow, typed bool) error {
	lost := r.lostExtras(raw, typed)
	record, err := r.recordOf(raw, typed)
	if err != nil {
		return r.reject(raw.line, err)
	}
	record.Line = raw.line
	r.hasEtcdRows = r.hasEtcdRows || raw.has(etcdRevision)
	for _, how := range lost {
		r.sink.Alter(record, how)
	}
	if raw.isLeased() {
		return r.addLeased(record)
	}
	return r.sink.Add(record)
}

func (r *reader) recordOf(raw *rawRow, typed bool) (bulk.Record, error) {
	if err := r.translateOtherStores(raw); err != nil {
		return bulk.Record{}, err
	}
	isDump := typed && !raw.isExported() && raw.typeCell().name != ""
	var meanings []field
	if isDump || raw.isExported() {
		meanings = append(meanings, typeName, offset, length, state, elementsText, elementsBase64)
	}
	if isDump {
		meanings = append(meanings, fieldName, member, score, streamID)
	}
	if raw.hasRedisType(typed) {
		if err := raw.translateDumpColumns(); err != nil {
			return bulk.Record{}, err
		}
		meanings = append(meanings, offset)
		meanings = append(meanings, keyProperties...)
	}
	err := r.takeExtras(raw, meanings)
	if err == nil && isDump {
		err = raw.toExportedForm(r.survey.layout)
	}
	if err != nil {
		return bulk.Record{}, err
	}
	record, err := raw.fields.record()
	record.NeedsOneExpiry = isDump // its expiries may be those of single elements
	return record, err
}

// takeExtras puts the extras with some meanings into the fields of the row, and records the others as unused.
func (r *reader) takeExtras(raw *rawRow, meanings []field) error {
	typeColumn := raw.typeCell().name
	for _, e := range raw.extras {
		switch {
		case !slices.Contains(meanings, e.field), e.field == typeName && e.name != typeColumn:
			if len(e.value) > 0 && len(r.unused) < maxIgnoredNames {
				r.unused[e.name] = e.field
			}
		case raw.fields[e.field] != nil:
			return fmt.Errorf("the %s %s appears twice, maybe by another name: remove one", r.noun, bulk.Quote(e.name))
		case r.doubtsBlanks && (e.field == fieldName || e.field == member) && (cell{text: e.value}).padded():
			return blanksError(e.value)
		default:
			raw.fields[e.field] = e.value
		}
	}
	return nil
}
