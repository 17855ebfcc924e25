package objects

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/objects/internal/codec"
)

// firstVersion is the version of a type without migrations.
const firstVersion = 1

// migration converts the JSON of an object from the version before.
type migration struct {
	from, to reflect.Type
	convert  func(old []byte) ([]byte, error)
}

// Migrate declares that a type has a new version, and how f converts an object of the version before.
// A type begins with version 1, so its first migration has version 2. To is T in the latest migration,
// and the From of the next one in the others.
//
//	type accountV1 struct{ Balance int }
//	objects.Migrate(accounts, 2, func(old accountV1) (Account, error) {
//		return Account{Cents: old.Balance}, nil
//	})
//
// f runs whenever an earlier object is read, so its result must depend only on its argument. The next
// call that changes the object stores it in the new version. A program without the migration then gets
// [ErrIncompatible] for that object, so it cannot misread it during a deploy or after a rollback.
//
// From must have every field that the object has, also those that f drops. Otherwise, or if f fails,
// the object stays as it is, and its calls get [ErrIncompatible].
func Migrate[T, From, To any](t *Type[T], version int, f func(old From) (To, error)) {
	var tooLow error
	if version <= firstVersion {
		tooLow = fmt.Errorf("a type begins with version %d: give its first migration version %d", firstVersion, firstVersion+1)
	}
	t.app.define(fmt.Sprintf("version %d of type %q", version, t.name), t.name, func() bool {
		_, taken := t.migrations[version]
		t.migrations[version] = migration{reflect.TypeFor[From](), reflect.TypeFor[To](), converter(f)}
		t.version = max(t.version, version)
		return !taken
	}, tooLow, codec.Check[From](), codec.Check[To]())
}

// converter returns f between the decoding of its input and the encoding of its output.
func converter[From, To any](f func(From) (To, error)) func([]byte) ([]byte, error) {
	return func(stored []byte) ([]byte, error) {
		old, err := codec.Open[From](stored)
		if err == nil {
			err = old.Unread.Err()
		}
		if err != nil {
			return nil, fmt.Errorf("%s must read all of it: %w", reflect.TypeFor[From](), err)
		}
		value, err := f(old.Value)
		if err != nil {
			return nil, err
		}
		return codec.Encode(&value)
	}
}

// checkMigrations returns an error unless each migration leads to the next, and the last one to the type.
func (d *definition) checkMigrations() error {
	for _, version := range slices.Sorted(maps.Keys(d.migrations)) {
		want := d.goType
		if version < d.version {
			next, ok := d.migrations[version+1]
			if !ok {
				return fmt.Errorf("version %d has no migration: number the versions without gaps", version+1)
			}
			want = next.from
		}
		if got := d.migrations[version].to; got != want {
			return fmt.Errorf("the migration to version %d returns %s: return %s", version, got, want)
		}
	}
	return nil
}

// upgrade returns the JSON of a stored object in the version of this program. It returns nil for nil.
func (d *definition) upgrade(stored []byte) ([]byte, error) {
	if stored == nil {
		return nil, nil
	}
	version, value := cutVersion(stored)
	if version > d.version {
		return nil, fmt.Errorf("it has version %d, and this program has migrations only up to version %d", version, d.version)
	}
	for version < d.version {
		version++
		m, ok := d.migrations[version]
		if !ok {
			return nil, fmt.Errorf("this program has no migration to version %d", version)
		}
		err := safely(func() (err error) {
			value, err = m.convert(value)
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("the migration to version %d has failed: %w", version, err)
		}
	}
	return value, nil
}

// versionMark begins the value of an object after its first version: ["object.version",2,VALUE]. An
// array of mixed items fits no Go type, so even a release that knows no versions refuses the object.
const versionMark = `["object.version",`

// withVersion returns the form in which the JSON of an object is stored.
func withVersion(version int, value []byte) []byte {
	if version == firstVersion {
		return value
	}
	return fmt.Appendf(nil, "%s%d,%s]", versionMark, version, value)
}

// cutVersion undoes [withVersion].
func cutVersion(stored []byte) (version int, value []byte) {
	rest, marked := bytes.CutPrefix(stored, []byte(versionMark))
	if !marked {
		return firstVersion, stored
	}
	number, rest, _ := bytes.Cut(rest, []byte(","))
	value, closed := bytes.CutSuffix(bytes.TrimSpace(rest), []byte("]"))
	version, err := strconv.Atoi(string(number))
	if err != nil || !closed || version <= firstVersion {
		return firstVersion, stored
	}
	return version, value
}

// safely runs code of the application, and returns its panic as an error.
func safely(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("it has panicked: %v", value)
		}
	}()
	return f()
}
