package command

import (
	"iter"
	"maps"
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
// kvstore/internal/test/conformance/forms_test.go, which compares it with Redis. Tests fail until it has both.
var table = map[string]*Spec{}

func init() { Register(stringRows) }

// stringRows are the rows of this package: those for strings, for keys of any type and for scripts, and
// the internal commands. Package datatype registers those for hashes, lists and so on.
var stringRows = []Spec{
	operation(api.OpGet, opGet),
	{headName, message.OperationArgs, api.OpGet, oneKey, ReadsMetadata, NoProof, opHead},
	operation(api.OpSet, opSet),
	operation(api.OpDelete, opDelete),
	operation(api.OpIncrement, opIncrement),
	operation(api.OpAppend, opAppend),
	operation(api.OpExpire, opExpire),
	operation(api.OpCheck, opCheck),
	operation(api.OpReserve, opReserve),
	onHolder(operation(api.OpGet, opGet)),
	onHolder(operation(api.OpSet, opSet)),
	onHolder(operation(api.OpExpire, opExpire)),
	onHolder(operation(api.OpDelete, opDelete)),
	{Stamp, -2, api.OpGet, eachKey, ReadsMetadata, NoProof, stamp},
	{Unchanged, -3, api.OpGet, keyPairs, ReadsMetadata, NoProof, unchanged},
	{Owner, 2, api.OpGet, Keys{}, ReadsValue, NoProof, replyOK},
	{Serial, 1, api.OpGet, Keys{}, ReadsValue, NoProof, replyOK},
	{Select, 2, api.OpGet, Keys{}, ReadsValue, NoProof, selectDatabase},
	{Call, 6, OpCall, oneKey, ReadsValue, NoProof, call},
	{Deliver, 4, OpCall, twoKeys, ReadsValue, NoProof, deliver},
	{Load, 3, api.OpSet, oneKey, ReadsValue, NoProof, loadPart},
	{Digest, 3, api.OpGet, oneKey, ReadsValue, NoProof, digest},
	{repeat, -4, OpScript, counted, ReadsValue, NoProof, eval},
	{repeatReadOnly, -4, api.OpGet, counted, ReadsValue, NoProof, eval},

	{"eval", -3, OpScript, counted, ReadsValue, NoProof, eval},
	{"eval_ro", -3, api.OpGet, counted, ReadsValue, NoProof, eval},
	{"evalsha", -3, OpScript, counted, ReadsValue, NoProof, noScript},
	{"evalsha_ro", -3, api.OpGet, counted, ReadsValue, NoProof, noScript},

	{"get", 2, api.OpGet, oneKey, ReadsValue, NoProof, get},
	{"mget", -2, api.OpGet, eachKey, ReadsValue, NoProof, mget},
	{"getex", -2, api.OpExpire, oneKey, ReadsValue, NoProof, getEx},
	{"getdel", 2, api.OpDelete, oneKey, ReadsValue, ProvedByValue, getDel},
	{"getset", 3, api.OpSet, oneKey, ReadsValue, ProvedByAny, getSet},
	{"set", -3, api.OpSet, oneKey, setReads, setProof, set},
	{"setnx", 3, api.OpSet, oneKey, ReadsMetadata, ProvedByOne, msetNX},
	{"setex", 4, api.OpSet, oneKey, ReadsNothing, ProvedByAny, setEx(inSeconds)},
	{"psetex", 4, api.OpSet, oneKey, ReadsNothing, ProvedByAny, setEx(inMillis)},
	{"mset", -3, api.OpSet, keyPairs, ReadsNothing, ProvedByAny, mset},
	{"msetnx", -3, api.OpSet, keyPairs, ReadsMetadata, ProvedByOne, msetNX},

	{"incr", 2, api.OpIncrement, oneKey, ReadsValue, ProvedByAny, incrBy(1)},
	{"decr", 2, api.OpIncrement, oneKey, ReadsValue, ProvedByAny, incrBy(-1)},
	{"incrby", 3, api.OpIncrement, oneKey, ReadsValue, ProvedByAny, incrBy(1)},
	{"decrby", 3, api.OpIncrement, oneKey, ReadsValue, ProvedByAny, incrBy(-1)},
	{"incrbyfloat", 3, api.OpIncrement, oneKey, ReadsValue, ProvedByAny, incrByFloat},

	{"ttl", 2, api.OpGet, oneKey, ReadsValue, NoProof, tellExpiry(inSeconds)},
	{"pttl", 2, api.OpGet, oneKey, ReadsValue, NoProof, tellExpiry(inMillis)},
	{"expiretime", 2, api.OpGet, oneKey, ReadsValue, NoProof, tellExpiry(atSeconds)},
	{"pexpiretime", 2, api.OpGet, oneKey, ReadsValue, NoProof, tellExpiry(atMillis)},
	{"expire", -3, api.OpExpire, oneKey, ReadsValue, ProvedByOne, expire(inSeconds)},
	{"pexpire", -3, api.OpExpire, oneKey, ReadsValue, ProvedByOne, expire(inMillis)},
	{"expireat", -3, api.OpExpire, oneKey, ReadsValue, ProvedByOne, expire(atSeconds)},
	{"pexpireat", -3, api.OpExpire, oneKey, ReadsValue, ProvedByOne, expire(atMillis)},
	{"persist", 2, api.OpExpire, oneKey, ReadsValue, ProvedByOne, persist},

	{"exists", -2, api.OpGet, eachKey, ReadsMetadata, NoProof, exists},
	{"touch", -2, api.OpGet, eachKey, ReadsMetadata, NoProof, exists},
	{"type", 2, api.OpGet, oneKey, ReadsMetadata, NoProof, typeOf},
	{"del", -2, api.OpDelete, eachKey, ReadsMetadata, ProvedByCount, del},
	{"unlink", -2, api.OpDelete, eachKey, ReadsMetadata, ProvedByCount, del},
	{"rename", 3, api.OpSet, twoKeys, ReadsValue, NoProof, rename},
	{"renamenx", 3, api.OpSet, twoKeys, ReadsValue, NoProof, renameNX},
	{"copy", -3, api.OpSet, twoKeys, ReadsValue, NoProof, copyKey},
	{"move", 3, api.OpSet, oneKey, ReadsValue, NoProof, moveKey},
}

// Register adds commands to the table. Call it only from an init function, because no lock guards the table.
func Register(rows []Spec) {
	for i := range rows {
		table[rows[i].Name] = &rows[i]
	}
}

// All returns all commands, in any order.
func All() iter.Seq[*Spec] { return maps.Values(table) }

// Lookup returns the command with this name, in upper or lower case, or nil if there is none.
func Lookup(name []byte) *Spec { return Find(table, name) }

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

// SetOf returns the set of the command names in some lines, in which spaces separate them.
func SetOf(lines ...string) map[string]bool {
	set := map[string]bool{}
	for name := range strings.FieldsSeq(strings.Join(lines, " ")) {
		set[name] = true
	}
	return set
}
