package command

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Spec describes one command, such as GET. It is a row of the command [table], and all that the rest
// of the store knows about the command.
//
// Invariants:
//   - Name is in lower case, and has at most 24 bytes.
//   - Run uses only the keys that Keys names, and reads no more of them than Reads says.
//   - Run writes only if Op is not [api.OpGet].
//   - Run gets arguments whose number fits Arity. So do Reads and Proof.
type Spec struct {
	Name string
	// Arity is the number of arguments, with the name. If it is negative, its absolute value is
	// the minimum.
	Arity int
	// Op is the operation of package api that the command counts as. It decides which rights and how
	// much free disk space the command needs, and labels its metrics. For example, LPUSH counts as a
	// set, and LPOP as a delete. diskspace.go has the exceptions for disk space.
	Op api.Op
	// Keys says which of the arguments are keys.
	Keys Keys
	// Reads returns how much of its keys the command may read: nothing, the metadata, or the value
	// too. If a key is in another partition, that much is fetched from there before the command runs.
	// The choices are in reads.go.
	Reads func(args message.Args) Depth
	// Proof returns the test that tells from a reply whether the command has certainly changed its
	// keys. Client-side caching needs that: see [Proof]. The choices are in proof.go.
	Proof func(args message.Args) Proof
	// Run executes the command. An error undoes the whole request.
	Run func(tx *Tx, args message.Args) (message.Reply, error)
}

// Internal reports whether the command is one of the store's own, which Redis does not have. Its name
// then has a dot, as in "watch.stamp". Redis clients and scripts cannot send it.
func (s *Spec) Internal() bool { return strings.Contains(s.Name, ".") }

// table has all commands. The columns are name, arity, operation, keys, reads, proof and function.
//
// A new command of Redis also needs its name in docs/reference/redis.md, and a form in families of
// kvstore/internal/conformance/forms_test.go, which compares it with Redis. Tests fail until it has both.
var table = index(slices.Concat(stringRows, typeRows))

// stringRows are the rows of the command [table] that need no collections: those for strings, for keys
// of any type and for scripts, and most internal commands.
var stringRows = []Spec{
	operation(api.OpGet, opGet),
	{headName, message.OperationArgs, api.OpGet, oneKey, readsMetadata, noProof, opHead},
	operation(api.OpSet, opSet),
	operation(api.OpDelete, opDelete),
	operation(api.OpIncrement, opIncrement),
	operation(api.OpAppend, opAppend),
	operation(api.OpExpire, opExpire),
	operation(api.OpCheck, opCheck),
	operation(api.OpReserve, opReserve),
	{Stamp, -2, api.OpGet, eachKey, readsMetadata, noProof, stamp},
	{Unchanged, -3, api.OpGet, keyPairs, readsMetadata, noProof, unchanged},
	{Owner, 2, api.OpGet, Keys{}, readsValue, noProof, replyOK},
	{Serial, 1, api.OpGet, Keys{}, readsValue, noProof, replyOK},
	{Sizes, -2, api.OpGet, eachKey, readsValue, noProof, sizes},
	{Select, 2, api.OpGet, Keys{}, readsValue, noProof, selectDatabase},
	{Call, 6, OpCall, oneKey, readsValue, noProof, call},
	{Deliver, 4, OpCall, twoKeys, readsValue, noProof, deliver},
	{repeat, -4, OpScript, counted, readsValue, noProof, eval},
	{repeatReadOnly, -4, api.OpGet, counted, readsValue, noProof, eval},

	{"eval", -3, OpScript, counted, readsValue, noProof, eval},
	{"eval_ro", -3, api.OpGet, counted, readsValue, noProof, eval},
	{"evalsha", -3, OpScript, counted, readsValue, noProof, noScript},
	{"evalsha_ro", -3, api.OpGet, counted, readsValue, noProof, noScript},

	{"get", 2, api.OpGet, oneKey, readsValue, noProof, get},
	{"mget", -2, api.OpGet, eachKey, readsValue, noProof, mget},
	{"getex", -2, api.OpExpire, oneKey, readsValue, noProof, getEx},
	{"getdel", 2, api.OpDelete, oneKey, readsValue, provedByValue, getDel},
	{"getset", 3, api.OpSet, oneKey, readsValue, provedByAny, getSet},
	{"set", -3, api.OpSet, oneKey, setReads, setProof, set},
	{"setnx", 3, api.OpSet, oneKey, readsMetadata, provedByOne, msetNX},
	{"setex", 4, api.OpSet, oneKey, readsNothing, provedByAny, setEx(inSeconds)},
	{"psetex", 4, api.OpSet, oneKey, readsNothing, provedByAny, setEx(inMillis)},
	{"mset", -3, api.OpSet, keyPairs, readsNothing, provedByAny, mset},
	{"msetnx", -3, api.OpSet, keyPairs, readsMetadata, provedByOne, msetNX},

	{"strlen", 2, api.OpGet, oneKey, readsValue, noProof, strlen},
	{"append", 3, api.OpAppend, oneKey, readsValue, appendProof, appendValue},
	{"getrange", 4, api.OpGet, oneKey, readsValue, noProof, getRange},
	{"substr", 4, api.OpGet, oneKey, readsValue, noProof, getRange},
	{"setrange", 4, api.OpSet, oneKey, readsValue, noProof, setRange},
	{"getbit", 3, api.OpGet, oneKey, readsValue, noProof, getBit},
	{"setbit", 4, api.OpSet, oneKey, readsValue, noProof, setBit},
	{"bitcount", -2, api.OpGet, oneKey, readsValue, noProof, bitCount},
	{"bitpos", -3, api.OpGet, oneKey, readsValue, noProof, bitPos},
	{"bitop", -4, api.OpSet, afterOperator, readsValue, noProof, bitOp},

	{"incr", 2, api.OpIncrement, oneKey, readsValue, provedByAny, incrBy(1)},
	{"decr", 2, api.OpIncrement, oneKey, readsValue, provedByAny, incrBy(-1)},
	{"incrby", 3, api.OpIncrement, oneKey, readsValue, provedByAny, incrBy(1)},
	{"decrby", 3, api.OpIncrement, oneKey, readsValue, provedByAny, incrBy(-1)},
	{"incrbyfloat", 3, api.OpIncrement, oneKey, readsValue, provedByAny, incrByFloat},

	{"ttl", 2, api.OpGet, oneKey, readsValue, noProof, tellExpiry(inSeconds)},
	{"pttl", 2, api.OpGet, oneKey, readsValue, noProof, tellExpiry(inMillis)},
	{"expiretime", 2, api.OpGet, oneKey, readsValue, noProof, tellExpiry(atSeconds)},
	{"pexpiretime", 2, api.OpGet, oneKey, readsValue, noProof, tellExpiry(atMillis)},
	{"expire", -3, api.OpExpire, oneKey, readsValue, provedByOne, expire(inSeconds)},
	{"pexpire", -3, api.OpExpire, oneKey, readsValue, provedByOne, expire(inMillis)},
	{"expireat", -3, api.OpExpire, oneKey, readsValue, provedByOne, expire(atSeconds)},
	{"pexpireat", -3, api.OpExpire, oneKey, readsValue, provedByOne, expire(atMillis)},
	{"persist", 2, api.OpExpire, oneKey, readsValue, provedByOne, persist},

	{"exists", -2, api.OpGet, eachKey, readsMetadata, noProof, exists},
	{"touch", -2, api.OpGet, eachKey, readsMetadata, noProof, exists},
	{"type", 2, api.OpGet, oneKey, readsMetadata, noProof, typeOf},
	{"del", -2, api.OpDelete, eachKey, readsMetadata, provedByCount, del},
	{"unlink", -2, api.OpDelete, eachKey, readsMetadata, provedByCount, del},
	{"rename", 3, api.OpSet, twoKeys, readsValue, noProof, rename},
	{"renamenx", 3, api.OpSet, twoKeys, readsValue, noProof, renameNX},
	{"copy", -3, api.OpSet, twoKeys, readsValue, noProof, copyKey},
	{"move", 3, api.OpSet, oneKey, readsValue, noProof, moveKey},
}

func index(rows []Spec) map[string]*Spec {
	byName := make(map[string]*Spec, len(rows))
	for i := range rows {
		byName[rows[i].Name] = &rows[i]
	}
	return byName
}

// All returns all commands, in any order.
func All() iter.Seq[*Spec] { return maps.Values(table) }

// Lookup returns the command with this name, in upper or lower case, or nil if there is none.
func Lookup(name []byte) *Spec { return Find(table, name) }

// lookup is [Lookup], for the functions in the command table that run other commands, such as [eval].
// They cannot call Lookup itself: that reads the table, which refers to them, and Go refuses such an
// initialization cycle.
var lookup func(name []byte) *Spec

func init() { lookup = Lookup }

// Find returns the value for a name in a table whose names are in lower case, or nil. The name may be
// in any case. Find allocates nothing, and so does not find names of more than 24 bytes.
func Find[T any](table map[string]*T, name []byte) *T {
	var lower [24]byte
	if len(name) > len(lower) {
		return nil
	}
	for i, b := range name {
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		lower[i] = b
	}
	return table[string(lower[:len(name)])]
}

// Takes reports whether the command can have this number of arguments, counting its name.
func (s *Spec) Takes(args int) bool { return args == s.Arity || s.Arity < 0 && args >= -s.Arity }

// Writes reports whether the command may change a key.
func (s *Spec) Writes() bool { return s.Op != api.OpGet && s.Op != "" }
