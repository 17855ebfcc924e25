package exchange

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// This file decides what the type of a row with a value means. In a dump of Redis, "set" makes the
// row a member of a set. In a training log it stands among "rep" and "rest", and the row is a string.
// One row cannot tell the two apart, so the rows in doubt wait until the whole file is read.

// NoTypeColumn as [Options.TypeColumn] says that each row with a value is a string.
const NoTypeColumn = "none"

func (o Options) choosesTypeColumn() bool { return o.TypeColumn != "" && o.TypeColumn != NoTypeColumn }

// take passes on the next row of the file, or holds it back. The rows after a held one wait too,
// because the order of the rows matters.
func (r *reader) take(raw *rawRow) error {
	inDoubt := false
	if len(raw.extras) > 0 && r.TypeColumn != NoTypeColumn {
		inDoubt = r.survey.observe(raw) || raw.has(keyProperties...) || raw.has(dataEncoding)
	}
	// After a word that Redis does not know, the file is either ordinary data or refused.
	isData := r.survey.ordinary.line != 0 && !r.choosesTypeColumn()
	mayBeEncoded := r.surveysBase64() && r.encodings.observe(raw)
	if inDoubt && !isData || mayBeEncoded || !r.held.isEmpty() {
		return r.held.add(raw)
	}
	return r.add(raw, false)
}

// finish decides what the types and the values mean, and passes on the rows that have waited for that.
func (r *reader) finish() error {
	typed, err := r.decideTypes()
	if err != nil {
		return err
	}
	if !typed || r.encodings.origin != fromUnknownStore { // a dump of Redis has its own rule for encodings
		if r.originsEncoded, err = r.decideBase64(); err != nil {
			return err
		}
	}
	if typed { // the rows so far were strings, as their types said
		maps.DeleteFunc(r.unused, func(_ string, f field) bool { return f == typeName })
	}
	for raw, err := range r.held.all() {
		if err == nil {
			err = r.add(raw, typed)
		}
		if err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.unused)) {
		r.noteIgnored(name)
	}
	named := r.survey.named
	switch {
	case named.line == 0:
	case !typed:
		r.note("%v, but %v, which Redis does not know; so each row with a value is a string", named, r.survey.ordinary)
	case !r.choosesTypeColumn():
		r.note("%s contains Redis types; if it is ordinary data, --type-column %s imports each row as a string", bulk.Quote(named.column), NoTypeColumn)
	}
	return nil
}

// decideTypes reports whether the types of the file are those of Redis. It returns an error if that is unclear.
func (r *reader) decideTypes() (typed bool, err error) {
	s := &r.survey
	const asStrings = "--type-column " + NoTypeColumn + " to import each row as a string"
	switch {
	case r.choosesTypeColumn() && !s.hasTypes:
		return false, fmt.Errorf("no row has the %s %s: correct --type-column", r.noun, bulk.Quote(r.TypeColumn))
	case r.choosesTypeColumn():
		return true, nil
	case s.shaped.line == 0 && s.untypedRepeat != 0 && s.ordinary.line != 0:
		return false, fmt.Errorf("%v, which Redis does not know, and line %d has a field or a member and repeats a key, so it would replace the earlier rows: "+
			"use string, hash, list, set, zset or stream in all rows, or %s", s.ordinary, s.untypedRepeat, asStrings)
	case s.named.line == 0 && s.untypedRepeat != 0:
		return false, atLine(s.untypedRepeat, fmt.Errorf("the row has a field or a member and repeats a key, so it would replace the earlier rows: "+
			"give these rows a type, such as hash, or use %s", asStrings))
	case s.isDumpOfStrings():
		return true, nil
	case s.named.line == 0, s.ordinary.line != 0 && s.shaped.line == 0:
		return false, nil
	case s.ordinary.line != 0:
		return false, fmt.Errorf("%v, as in Redis, but %v: use string, hash, list, set, zset or stream in all rows, or %s", s.shaped, s.ordinary, asStrings)
	case s.shaped.line == 0:
		return false, fmt.Errorf("%v, which may be a Redis type or ordinary data: use --type-column %s to import collections, or %s",
			s.named, bulk.Quote(s.named.column), asStrings)
	default:
		return true, nil
	}
}

// typeSurvey is what the rows so far show about their types.
type typeSurvey struct {
	// hasTypes is set if a row has a column for its type.
	hasTypes bool
	// named is the first row whose type is a collection or that of a module.
	named sighting
	// shaped is the first such row that is unlikely to be a string, such as a hash with a field.
	shaped sighting
	// ordinary is the first row whose type Redis does not know.
	ordinary sighting
	// informal is set if the type of a row is one of the informalTypes.
	informal bool
	// stringProperty is set if a row whose type says string has an expiry or a database, as in the column pttl.
	stringProperty bool
	// untypedRepeat is the first line that repeats a key with a field or a member, but as a string.
	untypedRepeat int
	layout        layout
	// recentKeys has the hashes of up to maxRecentKeys keys.
	recentKeys map[uint64]bool
}

// isDumpOfStrings reports whether all rows are strings of Redis, and some would lose their expiry or
// their database as ordinary data.
func (s *typeSurvey) isDumpOfStrings() bool {
	return s.stringProperty && s.named.line == 0 && s.ordinary.line == 0 && !s.informal
}

// maxRecentKeys bounds the memory of a survey. One repeated key is enough, so it need not find all.
const maxRecentKeys = 1 << 18

// sighting is the type of a row. Its line is 0 if there is no such row.
type sighting struct {
	line         int
	column, word string
}

func (s sighting) String() string {
	return fmt.Sprintf("%s is %s in line %d", bulk.Quote(s.column), bulk.Quote(s.word), s.line)
}

// observe adds a row to the survey. It reports whether the meaning of the row depends on the result.
func (s *typeSurvey) observe(raw *rawRow) (inDoubt bool) {
	cell := raw.typeCell()
	s.hasTypes = s.hasTypes || cell.name != ""
	if raw.isExported() || raw.lacksValue() && !raw.has(fieldName, member) { // the latter is refused anyway
		return false
	}
	here := sighting{line: raw.line, column: cell.name, word: cell.word()}
	name := plainName(withoutPythonQuotes(here.word))
	kind, known := typesByName[name]
	if !kind.IsCollection() && raw.has(fieldName, member) && s.repeatsKey(raw) {
		s.untypedRepeat = cmp.Or(s.untypedRepeat, raw.line)
	}
	switch {
	case kind.IsCollection():
		s.named = cmp.Or(s.named, here)
		isFromPython := withoutPythonQuotes(here.word) != here.word
		if s.observeShape(raw, kind) || isFromPython {
			s.shaped = cmp.Or(s.shaped, here)
		}
	case known:
		s.stringProperty = s.stringProperty || name != "" && slices.ContainsFunc(raw.extras, extra.isKeyProperty)
		return cell.name != "" && raw.has(fieldName, member, score, streamID, state, elementsText, elementsBase64)
	case slices.Contains(moduleTypes, name):
		s.named = cmp.Or(s.named, here)
		s.shaped = cmp.Or(s.shaped, here)
	case !isRedisType(here.word):
		s.ordinary = cmp.Or(s.ordinary, here)
	default:
		s.informal = true
	}
	return true
}

var (
	entryID       = regexp.MustCompile(`^\s*\d+-\d+\s*$`)
	quotedEntryID = regexp.MustCompile(`"\d+-\d+"`)
)

// observeShape records the layout of a row, and reports whether it has more of a collection than its type.
func (s *typeSurvey) observeShape(raw *rawRow, kind valuetype.Type) bool {
	value := raw.fields[valueText]
	var isElement, isWhole bool
	switch kind {
	case valuetype.Hash:
		isElement = raw.has(fieldName)
		isWhole = !isElement && jsonContainer(value) != 0
	case valuetype.SortedSet:
		isElement = raw.has(score, member, fieldName)
		isWhole = !isElement && jsonContainer(value) != 0
	case valuetype.Stream:
		isElement = slices.ContainsFunc(raw.extras, func(e extra) bool { return e.field == streamID && entryID.Match(e.value) })
		isWhole = !isElement && quotedEntryID.Match(value)
	default:
		isWhole = jsonContainer(value) == '['
		mayBeElement := !isWhole || !raw.nested
		isElement = mayBeElement && s.repeatsKey(raw)
	}
	s.layout.rowPerElement = s.layout.rowPerElement || isElement
	s.layout.rowPerKey = s.layout.rowPerKey || isWhole
	switch {
	case isElement, isWhole, raw.has(elementsText, elementsBase64):
		return true
	case kind == valuetype.Hash:
		return s.repeatsKey(raw)
	default:
		return kind == valuetype.SortedSet // ordinary data has no such word as zset
	}
}

// repeatsKey remembers the key of a row, and reports whether a recent row had it too.
func (s *typeSurvey) repeatsKey(raw *rawRow) bool {
	db := raw.fields[database]
	for _, e := range raw.extras {
		if e.field == database {
			db = e.value
		}
	}
	key := xxhash.Sum64(slices.Concat(db, []byte{0}, raw.fields[keyText], raw.fields[keyBase64]))
	if s.recentKeys[key] {
		return true
	}
	if s.recentKeys == nil || len(s.recentKeys) == maxRecentKeys {
		s.recentKeys = map[uint64]bool{}
	}
	s.recentKeys[key] = true
	return false
}
