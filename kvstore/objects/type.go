package objects

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/objects/internal/codec"
)

// Type is all objects whose value is a T. Each has an ID, which is any text. The methods of a Type
// work on every node, and may be called concurrently.
type Type[T any] struct {
	app  *App
	name string
}

// Define adds a type to an application. The name is stored, so it must stay the same in later
// releases. T may get new fields, and a release that does not know them keeps them.
//
// [App.Open] refuses a T that would not survive encoding as JSON, such as one with an unexported
// field. The tag `json:"-"` marks a field that is not stored.
func Define[T any](app *App, name string) *Type[T] {
	app.define(fmt.Sprintf("type %q", name), name, func() bool {
		_, taken := app.methods[name]
		app.methods[name] = map[string]method{}
		return !taken
	}, codec.Check[T]())
	return &Type[T]{app, name}
}

// Get returns the value of an object, or [ErrNotFound]. It shows every call that has returned before.
func (t *Type[T]) Get(ctx context.Context, id string) (value T, err error) {
	rt, key, err := t.app.reach(ctx, t.name, id)
	if err != nil {
		return value, err
	}
	stored, err := rt.client.Get(ctx, key)
	if err != nil {
		return value, err
	}
	return t.decode(key, stored.Data)
}

func (t *Type[T]) decode(key string, data []byte) (T, error) {
	value, err := codec.Decode[T](data)
	if err != nil {
		err = errUnreadable(key, err)
	}
	return value, err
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
		rt, _, err := t.app.reach(ctx, t.name, prefix+"*")
		if err != nil {
			yield(Object[T]{}, err)
			return
		}
		for item, err := range rt.client.Scan(ctx, typePrefix(t.name)+prefix, client.ScanOptions{Newer: true}) {
			var o Object[T]
			if err == nil {
				_, o.ID = splitObjectKey(item.Key)
				o.Value, err = t.decode(item.Key, item.Data)
			}
			if !yield(o, err) {
				return
			}
		}
	}
}

// Delete deletes an object, if it exists. The calls that it has scheduled still arrive.
func (t *Type[T]) Delete(ctx context.Context, id string) error {
	rt, key, err := t.app.reach(ctx, t.name, id)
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
