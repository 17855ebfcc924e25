package command

import (
	"bytes"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Operations lists the operations of package api that act on a value. They are the commands of the
// HTTP API and the Go client. Unlike the commands of Redis, they can have a condition, such as "only
// if the key is absent", and their results report versions.
var Operations = []api.Op{api.OpGet, api.OpSet, api.OpDelete, api.OpIncrement, api.OpAppend, api.OpExpire, api.OpCheck}

// operation returns the [Spec] of an operation of package api. Its Run checks the operation's
// condition, and calls run only if that is met. run gets the result to complete. Its field Found is
// already set, unless the operation does not read its key.
func operation(op api.Op, run func(tx *Tx, c api.Command, r *api.Result) error) Spec {
	return Spec{
		Name:  message.OperationPrefix + string(op),
		Arity: message.OperationArgs,
		Op:    op,
		Keys:  oneKey,
		Reads: operationReads(op),
		Proof: NoProof,
		Run: func(tx *Tx, a args) (reply, error) {
			c, err := message.Operation(a)
			if err != nil {
				return reply{}, err
			}
			result := new(api.Result)
			if err := tx.readBefore(op, &c, result); err != nil {
				return reply{}, err
			}
			if err := run(tx, c, result); err != nil {
				return reply{}, err
			}
			return reply{Kind: message.Result, Result: result}, nil
		},
	}
}

// readBefore reads as much of the key as an operation needs, and returns an error if its condition is
// not met. It records in r whether the key exists, and the old value if the client has asked for that.
func (tx *Tx) readBefore(op api.Op, c *api.Command, r *api.Result) error {
	depth := depthOf(op, c)
	if depth == Blind {
		return nil
	}
	before := tx.read(tx.entry(tx.space, c.Key), depth == Whole)
	r.Found = before.Found
	if depth == Whole && op != api.OpExpire {
		if err := before.Need(c.Key, valuetype.String); err != nil {
			return err
		}
	}
	if c.Report {
		r.Value = before.Data
	}
	return checkCondition(*c, before)
}

// depthOf returns how much an operation reads of its key.
func depthOf(op api.Op, c *api.Command) Depth {
	switch {
	case op == api.OpReserve:
		return Blind
	case c.Report || op != api.OpSet && op != api.OpDelete:
		return Whole
	case c.If != api.IfAny || c.KeepTTL:
		return Metadata
	default:
		return Blind
	}
}

// isOperation reports whether a command is an operation of package api, and not a command of Redis.
func isOperation(args message.Args) bool {
	return bytes.HasPrefix(args[0], []byte(message.OperationPrefix))
}

// checkCondition returns an error if the condition of the command is not met.
func checkCondition(c api.Command, item Item) error {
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
	expires := tx.expiryAfter(c.TTL)
	if c.KeepTTL {
		expires = tx.Metadata(c.Key).Expires
	}
	tx.store(r, c.Key, c.Value, expires)
	return nil
}

func opDelete(tx *Tx, c api.Command, r *api.Result) error {
	blind := c.If == api.IfAny && !c.Report // the key was not read, so it may exist although Found is false
	if r.Found || blind {
		tx.Delete(c.Key)
	}
	return nil
}

func opIncrement(tx *Tx, c api.Command, r *api.Result) error {
	parse := func(b []byte) (int64, error) { return strconv.ParseInt(string(b), 10, 64) }
	item := tx.Get(c.Key)
	n, err := sum(c.Key, item, c.Delta, parse)
	if err != nil {
		return err
	}
	r.Number = n
	r.Value = strconv.AppendInt(nil, n, 10)
	tx.store(r, c.Key, r.Value, item.Expires)
	return nil
}

func opAppend(tx *Tx, c api.Command, r *api.Result) error {
	item := tx.Get(c.Key)
	length := len(item.Data) + len(c.Value)
	if length > tx.limits.Value {
		return tx.ErrGrown(uint64(length))
	}
	value := append(make([]byte, 0, length), item.Data...)
	value = append(value, c.Value...)
	r.Value = value
	tx.store(r, c.Key, value, item.Expires)
	return nil
}

func opExpire(tx *Tx, c api.Command, r *api.Result) error {
	if r.Found {
		item := tx.Get(c.Key)
		tx.put(tx.entry(tx.space, c.Key), item.Type, item.Data, tx.expiryAfter(c.TTL))
		tx.reportVersion(r, c.Key)
	}
	return nil
}

// store gives a key a value like [Tx.Put], and makes the operation's result report the version of that
// write.
func (tx *Tx) store(r *api.Result, key, value []byte, expires uint64) {
	tx.Put(key, value, expires)
	tx.reportVersion(r, key)
}

// reportVersion makes a result report the version of a value that this evaluation has written to the key.
// That is the position of the request's log entry, which [Outcome.Written] fills in later.
func (tx *Tx) reportVersion(r *api.Result, key []byte) {
	if tx.transaction != nil && tx.transaction.reportVersion(tx, r, key) {
		return
	}
	tx.unversioned = append(tx.unversioned, r)
}

// describe adds the version and the remaining lifetime of a value to a result.
func (tx *Tx) describe(r *api.Result, key []byte, item Item) {
	r.Version = Version(item.Version)
	if item.Found && r.Version == "" { // this request has written the value
		tx.reportVersion(r, key)
	}
	if item.Expires != 0 {
		r.TTL = int64(item.Expires - tx.now.Clock)
	}
}

// addOperation checks one of the [Operations], and adds its need for disk space to the request.
func (r *Request) addOperation(spec *Spec, args message.Args) error {
	c, err := checkOperation(spec.Op, args, r.limits.Value)
	if err != nil {
		return err
	}
	if r.ID != nil && (spec.Op == api.OpGet || c.Report) {
		// The response will contain the key's value. The idempotency record stores that a second time,
		// and so needs disk space.
		r.Rewrites = true
	}
	return nil
}

// checkOperation returns an operation, or the first error in its fields.
func checkOperation(op api.Op, args message.Args, maxValue int) (api.Command, error) {
	c, err := message.Operation(args)
	if err != nil {
		return c, reject("commands: %v", err)
	}
	switch {
	case c.If != api.IfAny && c.If != api.IfAbsent && c.If != api.IfPresent && c.If != api.IfVersion:
		err = reject("if: unknown condition %q: use absent, present or version", c.If)
	case c.If != api.IfAny && op == api.OpReserve:
		err = reject("reserve does not support the field if")
	case len(c.Value) > 0 && !op.TakesValue():
		err = reject("%s does not support the field value", op)
	case c.Delta != 0 && op != api.OpIncrement:
		err = reject("%s does not support the field delta, only increment does", op)
	case c.TTL != 0 && op != api.OpSet && op != api.OpExpire:
		err = reject("%s does not support the field ttl_ms, only set and expire do", op)
	case c.KeepTTL && op != api.OpSet:
		err = reject("%s does not support the field keep_ttl, only set does", op)
	case c.Report && op != api.OpSet && op != api.OpDelete:
		err = reject("%s does not support the field report, only set and delete do", op)
	case len(c.Value) > maxValue:
		err = ErrValue(len(c.Value), maxValue)
	case c.TTL < 0 || c.TTL > api.MaxTTL:
		err = reject("ttl_ms: %d is out of range: use 1 to %d, or 0 for no expiry", c.TTL, int64(api.MaxTTL))
	case c.TTL != 0 && c.KeepTTL:
		err = reject("keep_ttl contradicts ttl_ms: use only one of them")
	case c.If == api.IfVersion && c.Version == "":
		err = reject("version must not be empty when if is version")
	case c.If != api.IfVersion && c.Version != "":
		err = reject("version is only allowed when if is version")
	}
	return c, err
}

const headName = message.OperationPrefix + string(api.OpHead)

// opHead implements [api.OpHead], which is like a get without the value.
func opHead(tx *Tx, args message.Args) (message.Reply, error) {
	c, err := message.Operation(args)
	if err != nil {
		return message.Reply{}, err
	}
	item := tx.Metadata(c.Key)
	if err := checkCondition(c, item); err != nil {
		return message.Reply{}, err
	}
	r := &api.Result{Found: item.Found}
	if item.Type.IsCollection() {
		r.Type = item.Type.String()
	}
	tx.describe(r, c.Key, item)
	return message.Reply{Kind: message.Result, Result: r}, nil
}
