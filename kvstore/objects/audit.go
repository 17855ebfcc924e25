package objects

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/objects/internal/codec"
)

const (
	// auditAgain is the pause before a partition with findings is read again, so that its warnings end.
	auditAgain = time.Minute
	// auditRetry is the pause after an error, and before a read that a write has caused.
	auditRetry = time.Second
	// An audit works for auditSlice at a time, and then rests auditRest times as long as it has worked.
	auditSlice = 10 * time.Millisecond
	auditRest  = 4
)

// audit finds the stored data that this program cannot read, in the partitions that this node leads.
// It compares the data themselves with the types, so it does not matter which release has written them.
type audit struct {
	*runtime
	// turn lets one partition be read at a time.
	turn chan struct{}
	// requests has a chan struct{} for each partition that this node leads, which asks for another read.
	requests sync.Map
	// noticed are the findings of recent calls and reads.
	noticed *problems

	mu sync.Mutex
	// found has the findings of the last read of each of these partitions.
	found map[*clusterkit.Partition]findings
	// logged has the texts of the findings that the log has already.
	logged map[string]bool
}

// findings has an example key for the text of each warning.
type findings map[string]string

func newAudit(rt *runtime) *audit {
	return &audit{
		runtime: rt, turn: make(chan struct{}, 1), noticed: newProblems(rt.log),
		found: map[*clusterkit.Partition]findings{}, logged: map[string]bool{},
	}
}

// serve is the function for [clusterkit.ClusterKit.WhilePrimary].
func (a *audit) serve(ctx context.Context, p *clusterkit.Partition) {
	requested := make(chan struct{}, 1)
	a.requests.Store(p.Index, requested)
	defer a.requests.CompareAndDelete(p.Index, requested)
	defer a.forget(p)
	for {
		found, err := a.read(ctx, p.Index)
		if err == nil {
			a.publish(p, found)
			awaitAudit(ctx, requested, len(found) > 0)
		}
		if sleep.For(ctx, auditRetry) != nil {
			return
		}
	}
}

// awaitAudit returns when a partition must be read again, or when the context ends.
func awaitAudit(ctx context.Context, requested <-chan struct{}, hasFindings bool) {
	if hasFindings {
		_ = sleep.For(ctx, auditAgain)
		return
	}
	select {
	case <-requested:
	case <-ctx.Done():
	}
}

// written asks for another read if a key belongs to an unknown type, because no call would notice it.
func (a *audit) written(partition int, key []byte) {
	rest, isObject := bytes.CutPrefix(key, []byte(kvwire.ObjectPrefix))
	typ, _, _ := bytes.Cut(rest, []byte("/"))
	if !isObject || a.app.stored[string(typ)] != nil {
		return
	}
	found, _ := a.requests.Load(partition)
	if requested, leads := found.(chan struct{}); leads {
		signal(requested)
	}
}

// read checks all objects and timers of a partition.
func (a *audit) read(ctx context.Context, partition int) (findings, error) {
	select {
	case a.turn <- struct{}{}:
		defer func() { <-a.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	found := findings{}
	if err := a.scan(ctx, partition, kvwire.ObjectPrefix, a.app.checkObject, found); err != nil {
		return nil, err
	}
	return found, a.scan(ctx, partition, api.TimerPrefix, a.app.checkTimer, found)
}

// scan adds the warnings of check about the keys with a prefix to found.
func (a *audit) scan(ctx context.Context, partition int, prefix string, check func(key string, value []byte) []string, found findings) error {
	rested := time.Now()
	return a.host.Each(ctx, partition, prefix, func(item api.ScanItem) bool {
		key := string(item.Key)
		texts := []string{"a key among the objects and timers holds a collection: the log names it; delete it"}
		if item.Type == "" {
			texts = check(key, item.Value)
		}
		for _, text := range texts {
			if len(found) < maxProblems {
				found[text] = key
			}
		}
		if worked := time.Since(rested); worked > auditSlice {
			_ = sleep.For(ctx, min(auditRest*worked, auditRetry))
			rested = time.Now()
		}
		return ctx.Err() == nil
	})
}

// publish makes the findings of a partition warnings, and logs the new ones.
func (a *audit) publish(p *clusterkit.Partition, found findings) {
	a.mu.Lock()
	a.found[p] = found
	unlogged := maps.Clone(found)
	maps.DeleteFunc(unlogged, func(text, _ string) bool { return a.logged[text] })
	for text := range unlogged {
		a.logged[text] = true
	}
	a.mu.Unlock()
	for text, key := range unlogged {
		a.log.Warn(text, "key", key)
	}
}

func (a *audit) forget(p *clusterkit.Partition) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.found, p)
}

func (a *audit) warnings() []string {
	texts := a.noticed.warnings()
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, found := range a.found {
		texts = slices.AppendSeq(texts, maps.Keys(found))
	}
	return texts
}

// notice warns of the parts of an object that a call or a read could not see.
func (a *audit) notice(key string, unread codec.Unread, err error) {
	typ, _ := splitObjectKey(key)
	for _, text := range describeUnread(typ, unread, err) {
		a.noticed.report(text, auditAgain, "key", key)
	}
}

// checkObject returns the warnings about a stored object.
func (a *App) checkObject(key string, value []byte) []string {
	typ, id := splitObjectKey(key)
	d := a.stored[typ]
	switch {
	case id == "" || !validName.MatchString(typ): // no program can have written this key as an object
		return nil
	case d == nil:
		return []string{fmt.Sprintf("objects of type %q are stored, but this application does not define a type that is stored under that name: "+
			"if it was renamed, add Formerly(%[1]q) to the type; otherwise define it, or delete the keys that begin with %s", typ, typePrefix(typ))}
	}
	unread, err := d.inspect(value)
	return describeUnread(typ, unread, err)
}

// describeUnread returns the warnings about an object whose decoding has had this outcome.
func describeUnread(typ string, unread codec.Unread, err error) (texts []string) {
	if err != nil {
		return []string{fmt.Sprintf("objects of type %q cannot be read by this application, so their calls fail: "+
			"run the version that wrote them, or convert them with objects.Migrate; a call on the key in the log returns the cause", typ)}
	}
	for _, field := range unread.Fields {
		texts = append(texts, fmt.Sprintf("objects of type %q have the field %.64q, which this application preserves but does not read: "+
			"if it was renamed or removed, restore its JSON name or convert the objects with objects.Migrate; if it is new, upgrade this node", typ, field))
	}
	if unread.Renamed != "" {
		texts = append(texts, fmt.Sprintf("objects of type %q lack the field %.64q and have an unknown one, so their calls fail: "+
			"restore the JSON name of the renamed field, or convert the objects with objects.Migrate", typ, unread.Renamed))
	}
	if unread.Rounded != "" {
		texts = append(texts, fmt.Sprintf("objects of type %q have a number that this application would round, so calls cannot change them: "+
			"restore the type of the field, or convert the objects with objects.Migrate", typ))
	}
	return texts
}

// checkTimer returns the warning about a timer that this program cannot deliver.
func (a *App) checkTimer(key string, value []byte) []string {
	t, err := decodeTimer(key, value)
	if err != nil { // the sender reports it
		return nil
	}
	typ, _ := splitObjectKey(t.Object)
	m := a.method(typ, t.Method)
	switch {
	case m == nil:
		return []string{fmt.Sprintf("timers call the method %.64q of the type %.64q, which this application does not define, so they wait: "+
			"if either was renamed, add Formerly with its earlier name; otherwise define the method, or delete the timers", t.Method, typ)}
	case safely(func() error { return m.checkArg(t.Arg) }) != nil:
		return []string{fmt.Sprintf("timers call the method %q of the type %q with an incompatible argument, so they wait: "+
			"keep the earlier type of the argument, and add another method for the new one", t.Method, typ)}
	default:
		return nil
	}
}
