package command

import (
	"bytes"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Operations lists the operations of package api that act on a value. Unlike the commands of Redis, they have
// conditions, and their results have versions.
var Operations = []api.Op{api.OpGet, api.OpSet, api.OpDelete, api.OpIncrement, api.OpAppend, api.OpExpire, api.OpCheck}

// operation returns the row of an operation. Its condition is met when run is called.
func operation(name api.Op, run func(tx *Tx, c api.Command, r *api.Result) error) Spec {
	return Spec{message.OperationPrefix + string(name), message.OperationArgs, name, oneKey, func(tx *Tx, args message.Args) (message.Reply, error) {
		c, err := message.Operation(args)
		r := new(api.Result)
		if depth := depthOf(name, &c); err == nil && depth != Blind {
			before := tx.read(tx.entry(tx.space, c.Key), depth == Whole)
			if r.Found, err = before.Found, met(c, before); c.Report {
				r.Value = before.Data
			}
		}
		if err == nil {
			err = run(tx, c, r)
		}
		return message.Reply{Kind: message.Result, Result: r}, err
	}}
}

// depthOf returns how much an operation reads of its key.
func depthOf(name api.Op, c *api.Command) Depth {
	switch {
	case name == api.OpReserve:
		return Blind
	case c.Report || name != api.OpSet && name != api.OpDelete:
		return Whole
	case c.If != api.IfAny || c.KeepTTL:
		return Head
	default:
		return Blind
	}
}

// opReserve is never run, because package txn answers such a request.
func opReserve(*Tx, api.Command, *api.Result) error {
	return refuse("op: reserve needs a primary with transactions")
}

// Reserved returns the replies to a request that [Plan.Reserves].
func (r *Plan) Reserved() []message.Reply {
	return message.FromResults(make([]api.Result, len(r.Commands)))
}

// Owner returns the name under which the request reserves keys and uses reservations, or "".
func (r *Plan) Owner() string {
	if r.ID == nil {
		return ""
	}
	return string(RememberedKey(*r.ID))
}

func isOperation(args message.Args) bool {
	return bytes.HasPrefix(args[0], []byte(message.OperationPrefix))
}

// met returns an error if the condition of the command is not met.
func met(c api.Command, item Item) error {
	switch {
	case c.If == api.IfAbsent && item.Found:
		return api.Errorf(api.CodeConditionFailed, "the key has a value").With("version", Version(item.Version))
	case (c.If == api.IfPresent || c.If == api.IfVersion) && !item.Found:
		return api.Errorf(api.CodeConditionFailed, "the key has no value")
	case c.If == api.IfVersion && Version(item.Version) != c.Version:
		return api.Errorf(api.CodeConditionFailed, "the value has another version").With("version", Version(item.Version))
	}
	return nil
}

func opGet(tx *Tx, c api.Command, r *api.Result) error {
	item := tx.Get(c.Key)
	r.Value = item.Data
	tx.describe(r, c.Key, item)
	return nil
}

func opCheck(tx *Tx, c api.Command, r *api.Result) error {
	item := tx.Get(c.Key)
	_, isLock := LockName(c.Key)
	switch {
	case !item.Found && isLock && tx.space != userSpace:
		return api.Errorf(api.CodeConditionFailed, "the key %q has no value in this database: locks are in database 0", c.Key)
	case !item.Found && isLock:
		return api.Errorf(api.CodeConditionFailed, "the key %q has no value: the lock has expired or was released", c.Key)
	case !item.Found:
		return api.Errorf(api.CodeConditionFailed, "the key %q has no value", c.Key)
	case !bytes.Equal(item.Data, c.Value):
		return api.Errorf(api.CodeConditionFailed, "the key %q has another value", c.Key)
	}
	tx.describe(r, c.Key, item)
	return nil
}

func opSet(tx *Tx, c api.Command, r *api.Result) error {
	expires := tx.after(c.TTL)
	if c.KeepTTL {
		expires = tx.Head(c.Key).Expires
	}
	tx.store(r, c.Key, c.Value, expires)
	return nil
}

func opDelete(tx *Tx, c api.Command, r *api.Result) error {
	if r.Found || c.If == api.IfAny && !c.Report {
		tx.Delete(c.Key)
	}
	return nil
}

func opIncrement(tx *Tx, c api.Command, r *api.Result) (err error) {
	item := tx.Get(c.Key)
	if r.Number, err = sum(item, c.Delta, func(b []byte) (int64, error) { return strconv.ParseInt(string(b), 10, 64) }); err == nil {
		r.Value = strconv.AppendInt(nil, r.Number, 10)
		tx.store(r, c.Key, r.Value, item.Expires)
	}
	return err
}

func opAppend(tx *Tx, c api.Command, r *api.Result) (err error) {
	item := tx.Get(c.Key)
	if r.Value, err = overwritten(item.Data, len(item.Data), c.Value); err == nil {
		tx.store(r, c.Key, r.Value, item.Expires)
	}
	return err
}

func opExpire(tx *Tx, c api.Command, r *api.Result) error {
	if r.Found {
		tx.store(r, c.Key, tx.Get(c.Key).Data, tx.after(c.TTL))
	}
	return nil
}

// store is [Tx.Put] for an operation, whose result gets the new version.
func (tx *Tx) store(r *api.Result, key, value []byte, expires uint64) {
	tx.Put(key, value, expires)
	tx.version(r, key)
}

// describe adds the version and the remaining lifetime of a value to a result.
func (tx *Tx) describe(r *api.Result, key []byte, item Item) {
	if r.Version = Version(item.Version); item.Found && r.Version == "" {
		tx.version(r, key)
	}
	if item.Expires != 0 {
		r.TTL = int64(item.Expires - tx.now.Clock)
	}
}

// checkOperation returns an operation, or the first error in its fields.
func checkOperation(o api.Op, args message.Args) (c api.Command, err error) {
	if c, err = message.Operation(args); err != nil {
		return c, refuse("commands: %v", err)
	}
	switch {
	case c.If != api.IfAny && c.If != api.IfAbsent && c.If != api.IfPresent && c.If != api.IfVersion:
		err = refuse("if: unknown condition %q: use absent, present or version", c.If)
	case c.If != api.IfAny && o == api.OpReserve:
		err = refuse("if: reserve does not support it")
	case len(c.Value) > 0 && !o.TakesValue():
		err = refuse("value: %s does not support it", o)
	case c.Delta != 0 && o != api.OpIncrement:
		err = refuse("delta: %s does not support it, only increment does", o)
	case c.TTL != 0 && o != api.OpSet && o != api.OpExpire:
		err = refuse("ttl_ms: %s does not support it, only set and expire do", o)
	case c.KeepTTL && o != api.OpSet:
		err = refuse("keep_ttl: %s does not support it, only set does", o)
	case c.Report && o != api.OpSet && o != api.OpDelete:
		err = refuse("report: %s does not support it, only set and delete do", o)
	case len(c.Value) > api.MaxValueBytes:
		err = errValue(len(c.Value))
	case c.TTL < 0 || c.TTL > api.MaxTTL:
		err = refuse("ttl_ms: %d is out of range: use 1 to %d, or 0 for no expiry", c.TTL, int64(api.MaxTTL))
	case c.TTL != 0 && c.KeepTTL:
		err = refuse("keep_ttl: it contradicts ttl_ms: use only one of them")
	case c.If == api.IfVersion && c.Version == "":
		err = refuse("version: must not be empty when if is version")
	case c.If != api.IfVersion && c.Version != "":
		err = refuse("version: it is only allowed when if is version")
	}
	return c, err
}
