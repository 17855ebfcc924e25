package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/objects/internal/codec"
)

// Type is all objects whose value is a T. Each has an ID, which is any text. The methods of a Type
// work on every node, and may be called concurrently.
type Type[T any] struct{ *definition }

// definition is a type without its Go type. It does not change after [App.Open].
type definition struct {
	app *App
	// storedName is the name in keys. It differs from name after [Type.Formerly].
	name, storedName string
	goType           reflect.Type
	// methods has each method under its name and its stored name.
	methods map[string]*method
	// migrations are by the version to which they lead, and version is the latest one.
	migrations map[int]migration
	version    int
	// inspect returns what the Go type cannot read of a stored object.
	inspect func(stored []byte) (codec.Unread, error)
}

// addMethod reports whether the name was free.
func (d *definition) addMethod(name string, m *method) bool {
	_, taken := d.methods[name]
	d.methods[name] = m
	return !taken
}

// Define adds a type to an application. The name is stored, so a later release that changes it needs
// [Type.Formerly]. T may get new fields, and a release that does not know them keeps them. Other
// changes of T need [Migrate]. A node warns of stored data that its program cannot read, and returns
// [ErrIncompatible] for an object with a renamed field.
//
// [App.Open] refuses a T that would not survive encoding as JSON, such as one with an unexported
// field. The tag `json:"-"` marks a field that is not stored.
func Define[T any](app *App, name string) *Type[T] {
	t := &Type[T]{&definition{
		app: app, name: name, storedName: name, goType: reflect.TypeFor[T](),
		methods: map[string]*method{}, migrations: map[int]migration{}, version: firstVersion,
	}}
	t.inspect = func(stored []byte) (unread codec.Unread, err error) {
		err = safely(func() (err error) {
			_, unread, err = t.decode(stored)
			return err
		})
		return unread, err
	}
	app.define(fmt.Sprintf("type %q", name), name, func() bool {
		app.types = append(app.types, t.definition)
		return app.addType(name, t.definition)
	}, codec.Check[T]())
	return t
}

// Formerly declares the name that the type had in earlier releases, and returns t. All its objects keep
// that name in their keys, so both releases see the same objects, during a deploy and after a rollback.
// After several renames, declare the first name.
func (t *Type[T]) Formerly(name string) *Type[T] {
	t.app.define(fmt.Sprintf("earlier name %q of type %q", name, t.name), name, func() bool {
		first := t.storedName == t.name
		free := t.app.addType(name, t.definition)
		delete(t.app.stored, t.name)
		t.storedName = name
		return first && free
	})
	return t
}

// Get returns the value of an object, or [ErrNotFound]. It shows every call that has returned before.
func (t *Type[T]) Get(ctx context.Context, id string) (value T, err error) {
	rt, key, err := t.app.reach(ctx, t.storedName, id)
	if err != nil {
		return value, err
	}
	stored, err := rt.client.Get(ctx, key)
	if api.IsWrongType(err) {
		return value, errCollection(key)
	}
	if err != nil {
		return value, err
	}
	return t.read(rt, key, stored.Data)
}

// read returns the value of a stored object, and warns of the parts that T cannot read.
func (t *Type[T]) read(rt *runtime, key string, stored []byte) (T, error) {
	value, unread, err := t.decode(stored)
	rt.audit.notice(key, unread, err)
	if err := cmp.Or(err, unread.Misread()); err != nil {
		var zero T
		return zero, errUnreadable(key, err)
	}
	return value, nil
}

func (t *Type[T]) decode(stored []byte) (value T, unread codec.Unread, err error) {
	current, err := t.upgrade(stored)
	if err != nil {
		return value, unread, err
	}
	if value, err = codec.Decode[T](current); err != nil {
		return value, unread, err
	}
	return value, codec.Compare(current, &value), nil
}

// Object is an object as [Type.List] has found it.
type Object[T any] struct {
	ID    string
	Value T
}

// List returns the objects whose IDs begin with a prefix, in no particular order. An object that
// exists all the time appears once. The objects are not from one moment.
//
// The iterator continues after [ErrIncompatible], which concerns one object, and ends after other errors.
func (t *Type[T]) List(ctx context.Context, prefix string) iter.Seq2[Object[T], error] {
	return func(yield func(Object[T], error) bool) {
		rt, _, err := t.app.reach(ctx, t.storedName, prefix+"*")
		if err != nil {
			yield(Object[T]{}, err)
			return
		}
		for item, err := range rt.client.Scan(ctx, typePrefix(t.storedName)+prefix, client.ScanOptions{Newer: true}) {
			var o Object[T]
			if err == nil {
				_, o.ID = splitObjectKey(item.Key)
				o.Value, err = t.readItem(rt, item)
			}
			if !yield(o, err) {
				return
			}
		}
	}
}

// readItem is [Type.read] for a key that a scan has found.
func (t *Type[T]) readItem(rt *runtime, item client.Item) (value T, err error) {
	if item.Type != "" {
		return value, errCollection(item.Key)
	}
	return t.read(rt, item.Key, item.Data)
}

// Delete deletes an object, if it exists. The calls that it has scheduled still arrive.
func (t *Type[T]) Delete(ctx context.Context, id string) error {
	rt, key, err := t.app.reach(ctx, t.storedName, id)
	if err == nil {
		err = checkOutsideMethod(ctx)
	}
	if err == nil { // with a condition, the client sends a request ID, so a retry cannot delete a newer object
		_, err = rt.client.Do(ctx, api.Command{Op: api.OpDelete, Key: []byte(key), If: api.IfPresent})
	}
	if errors.Is(err, api.ErrConditionFailed) {
		return nil
	}
	return err
}
