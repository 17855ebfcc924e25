package command

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// This file has the commands with which a restore or an import writes and compares collections.
//
// A large collection is stored under many keys: its head is the value of the client's key, and
// refers to pages with keys of their own (see package collection). It may not fit into one log
// entry, but clients must see it wholly or not at all. So it is staged: the importer sends it in
// several steps, each of which writes pages that nothing refers to yet. They are named by a
// generation, a random number that the importer has chosen. The head waits meanwhile as page 0 of
// that generation, a number that no real page has. The last step moves the head to the key, which
// makes the whole collection visible.
//
// The store deletes pages that no collection uses. To keep it from deleting staged ones, each step
// writes a deadline into their marker (see package pagekey). If the importer dies, the deadline
// passes, and the pages are deleted.

// protectedFor is how many milliseconds an import may take between two steps of one large
// collection. After that, the parts that it has written so far count as unused, and are deleted.
const protectedFor = 10 * 60 * 1000

// LoadKey gives a command of this file access to the one key that it works on, and to the hidden
// keys that a large collection has: see [collection.Page] and [pagekey.Marker]. [loadKey]
// implements it. If a read fails, the implementation records that and fails the whole request, so
// most methods return no error.
type LoadKey interface {
	collection.Pages
	// Limit holds a collection to the limits of the request. If it passes one, the request is refused.
	Limit(c *collection.Collection)
	// Clock returns the cluster's clock.
	Clock() uint64
	// Describe returns whether the key exists, with its type, version and expiry. If the key holds a
	// collection, data is its value, the collection's head. Otherwise, or if the head is lost, data is nil.
	Describe() (result api.Result, data collection.Head)
	// Marker returns the value of the key's [pagekey.Marker] for a generation, or nil if there is
	// none. Only an import in several steps needs it, and each step must be a request of its own.
	// So it fails if the request has other commands too.
	Marker(generation uint64) ([]byte, error)
	// SetMarker writes the key's [pagekey.Marker] for a generation, or deletes it if value is nil.
	// SetPage writes a page, or deletes it if its data are nil.
	SetMarker(generation uint64, value []byte)
	SetPage(page collection.Page)
	// SetHead makes a collection the value of the key. ttl is in milliseconds, and 0 for no expiry.
	SetHead(kind valuetype.Type, head []byte, ttl int64)
	// NewGeneration returns a random number to name the pages of a new collection: see
	// [collection.PageID].
	NewGeneration() uint64
}

var errNotStaged = api.Errorf(api.CodeConflict,
	"generation: nothing is staged in it, or it has waited more than %d minutes: write the collection again from its beginning", protectedFor/60/1000)

// writePart adds one part of an imported collection to the key. argument is the result of [LoadArgument].
// The part is either the whole collection, or one step of staging it: see the top of this file.
func writePart(key LoadKey, argument []byte) error {
	part, kind, err := parsePart(argument)
	if err != nil {
		return err
	}
	c, err := open(key, part, kind)
	if err != nil {
		return err
	}
	key.Limit(c)
	if part.Step == kvwire.LoadDiscard {
		key.SetMarker(part.Generation, []byte(pagekey.Abandoned))
		return nil
	}
	for i, element := range part.Elements {
		if err := c.AddElement(element); err != nil {
			return arg.Refuse("elements_base64[%d]: %v", i, err)
		}
	}
	if err := c.Err(); err != nil {
		return err
	}
	if part.Step == kvwire.LoadBegin || part.Step == kvwire.LoadMore {
		stage(key, part.Generation, c)
		return nil
	}
	return finish(key, part, c)
}

func parsePart(argument []byte) (part api.LoadPart, kind valuetype.Type, err error) {
	part, err = decodeArgument(argument)
	if err != nil {
		return part, kind, arg.Refuse("parts: %v", err)
	}
	kind, _ = valuetype.Parse(part.Type)
	switch {
	case !kind.IsCollection():
		err = arg.Refuse("type: %.20q is not a collection: use hash, list, set, zset or stream", part.Type)
	case part.Step == kvwire.LoadWhole && part.Generation != 0, part.Step != kvwire.LoadWhole && part.Generation%2 == 0:
		err = arg.Refuse("generation: use an odd random number with a step, and none without")
	case part.If != api.IfAny && part.If != api.IfAbsent && part.If != api.IfPresent:
		err = arg.Refuse("if: unknown condition %.20q: use absent or present", part.If)
	case part.TTL < 0 || part.TTL > api.MaxTTL:
		err = arg.Refuse("ttl_ms: %d is out of range: use 1 to %d, or 0 for no expiry", part.TTL, int64(api.MaxTTL))
	}
	return part, kind, err
}

// open returns the collection to which a part adds its elements.
func open(key LoadKey, part api.LoadPart, kind valuetype.Type) (*collection.Collection, error) {
	if part.Step == kvwire.LoadWhole {
		return collection.New(kind), nil
	}
	marker, err := key.Marker(part.Generation)
	if err != nil {
		return nil, err
	}
	switch part.Step {
	case kvwire.LoadBegin:
		_, head := key.Describe()
		if len(marker) > 0 || collection.Generation(head) == part.Generation {
			return nil, api.Errorf(api.CodeConflict, "generation: the key has it already: use a new random number")
		}
		return collection.New(kind), nil
	case kvwire.LoadMore, kvwire.LoadEnd, kvwire.LoadDiscard:
		return openStaged(key, part.Generation, marker, kind)
	default:
		return nil, arg.Refuse("step: unknown step %.20q: use begin, more, end or discard, or leave it out", part.Step)
	}
}

func openStaged(key LoadKey, generation uint64, marker []byte, kind valuetype.Type) (*collection.Collection, error) {
	text, isStaged := bytes.CutPrefix(marker, []byte(pagekey.Staged))
	until, _ := strconv.ParseUint(string(text), 10, 64) // 0 is in the past
	if !isStaged || key.Clock() > until {
		return nil, errNotStaged
	}
	staged, err := key.Page(stagedHead(generation), nil)
	if err != nil {
		return nil, err
	}
	head, sameType := bytes.CutPrefix(staged, []byte{byte(kind)})
	if !sameType {
		return nil, arg.Refuse("type: the first step had another one: use the same in all steps")
	}
	return collection.Open(kind, head, key)
}

// stagedHead returns the ID of the page in which an import keeps the type and the head of its
// unfinished collection between steps. That is page 0, because real pages are numbered from 1.
func stagedHead(generation uint64) collection.PageID {
	return collection.PageID{Generation: generation}
}

// writePages writes each changed [collection.Page] of a collection. It returns the
// [collection.Head], which the caller must store.
func writePages(key LoadKey, generation uint64, c *collection.Collection) (head []byte) {
	changes := c.Flush(func() uint64 { return generation })
	for _, page := range changes.Pages {
		key.SetPage(page)
	}
	return changes.Head
}

func stage(key LoadKey, generation uint64, c *collection.Collection) {
	staged := append([]byte{byte(c.Type())}, writePages(key, generation, c)...)
	key.SetPage(collection.Page{ID: stagedHead(generation), Data: staged})
	key.SetMarker(generation, strconv.AppendUint([]byte(pagekey.Staged), key.Clock()+protectedFor, 10))
}

// finish makes the collection the value of its key.
func finish(key LoadKey, part api.LoadPart, c *collection.Collection) error {
	if c.Len() == 0 && c.Type() != valuetype.Stream {
		return arg.Refuse("elements_base64: there are none, and only a stream can be empty")
	}
	if err := c.SetStateText(part.State); err != nil {
		return arg.Refuse("state: %v", err)
	}
	before, _ := key.Describe()
	switch {
	case part.If == api.IfAbsent && before.Found:
		return api.Errorf(api.CodeConditionFailed, "the key has a value")
	case part.If == api.IfPresent && !before.Found:
		return api.Errorf(api.CodeConditionFailed, "the key has no value")
	}

	if part.Step == kvwire.LoadEnd {
		key.SetPage(collection.Page{ID: stagedHead(part.Generation)})
		key.SetMarker(part.Generation, nil)
	}
	head := writePages(key, cmp.Or(part.Generation, key.NewGeneration()), c)
	if generation := collection.Generation(head); generation != 0 {
		key.SetMarker(generation, []byte{})
	}
	key.SetHead(c.Type(), head, part.TTL)
	return nil
}
