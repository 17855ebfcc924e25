package command

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// redisRows returns the rows of the commands that Redis clients can send.
func redisRows() (rows []*Spec) {
	for _, name := range slices.Sorted(maps.Keys(table)) {
		if !table[name].Internal() {
			rows = append(rows, table[name])
		}
	}
	return rows
}

func TestEachRowIsComplete(t *testing.T) {
	for spec := range All() {
		if Lookup([]byte(spec.Name)) != spec {
			t.Errorf("%s cannot be looked up: use at most 24 bytes in lower case", spec.Name)
		}
		if spec.Op == "" || spec.Reads == nil || spec.Proof == nil || spec.Run == nil {
			t.Errorf("the row of %s has an empty column", spec.Name)
		}
	}
}

// TestAgainstRedisCoversAllCommands of package conformance does the same for the comparison with Redis.
func TestTheManualListsEachCommand(t *testing.T) {
	const manual = "docs/reference/redis.md"
	page, err := os.ReadFile("../../../" + manual)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Commands\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, spec := range redisRows() {
		if name := "`" + strings.ToUpper(spec.Name) + "`"; !strings.Contains(section, name) {
			t.Errorf("add %s to the section \"Commands\" of %s", name, manual)
		}
	}
}

// recorder is a source that records how much is read of each key.
type recorder struct {
	keyspace
	read map[string]Depth
}

func (r recorder) Item(key []byte, want Want) (Item, error) {
	depth := Metadata
	// A transaction follows the read of a small collection's size with that of its head.
	follows := r.read[string(key)] == Metadata && isSmallHead(r.keyspace[string(key)])
	if want.Value && !follows {
		depth = Whole
	}
	r.read[string(key)] = max(r.read[string(key)], depth)
	return r.keyspace.Item(key, want)
}

// needOtherArguments are the commands that write nothing with the words of the worlds below.
var needOtherArguments = strings.Fields("bitfield bitop blmpop bzmpop eval evalsha xtrim zremrangebylex")

// A wrong column would otherwise show only in a transaction over several partitions, or as a stale
// value in a client's cache.
func TestEachCommandKeepsToItsRow(t *testing.T) {
	// The words are keys, values and options. The keys 1 and 2 exist, and 2 expires.
	common := []string{"1", "1", "1", "2", "2", "2", "3", "3", "0", "-1"}
	stringOptions := []string{"", "NX", "XX", "GET", "EX", "PXAT", "KEEPTTL", "PERSIST", "DB"}
	worlds := []world{
		newWorld(t, "set", "7", stringOptions...),
		newWorld(t, "pfadd", "7"),
		newWorld(t, "hset", "1 1 2 2"),
		newWorld(t, "rpush", "1 2 3", "LEFT", "RIGHT", "AFTER"),
		newWorld(t, "sadd", "1 2"),
		newWorld(t, "zadd", "1 1 2 2", "MIN", "CH", "XX", "-", "+"),
		newWorld(t, "xadd", "1 1 1", "MAXLEN", "STREAMS", "STREAM", "*"),
	}
	for _, spec := range redisRows() {
		t.Run(spec.Name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			isForStrings := slices.ContainsFunc(stringRows, func(row Spec) bool { return row.Name == spec.Name }) ||
				slices.Contains(strings.Fields("strlen append getrange substr setrange getbit setbit bitcount bitpos bitop"), spec.Name)
			wrote := false
			for i := range 1400 {
				w := worlds[i%len(worlds)]
				if isForStrings && i%3 > 0 {
					w = worlds[0]
				}
				words := slices.Concat(common, w.options)
				count := spec.Arity
				if count < 0 {
					count = -count + random.IntN(3)
				}
				a := args{[]byte(spec.Name)}
				for len(a) < count {
					a = append(a, []byte(words[random.IntN(len(words))]))
				}
				wrote = checkRow(t, spec, a, w.stored) || wrote
			}
			if spec.Writes() && !wrote && !slices.Contains(needOtherArguments, spec.Name) {
				t.Error("it has never written: does it save its key? If it needs other words, add it to needOtherArguments")
			}
		})
	}
}

// world has keys of one type, and the options of its commands.
type world struct {
	stored  keyspace
	options []string
}

// newWorld fills the keys 1 and 2 with a command.
func newWorld(t *testing.T, add, elements string, options ...string) world {
	t.Helper()
	w := world{stored: keyspace{}, options: options}
	for key, expires := range map[string]uint64{"1": 0, "2": 5000} {
		a := bytes.Fields([]byte(add + " " + key + " " + elements))
		outcome, err := w.stored.evaluate(1000, message.Request{Commands: []args{a}})
		if err != nil || len(outcome.Effects) != 1 {
			t.Fatalf("%q: %v, %v", a, err, outcome.Rejected)
		}
		e := outcome.Effects[0]
		w.stored[string(e.Key)] = Item{Found: true, Type: e.Type, Data: e.Value, Expires: expires}
	}
	return w
}

// checkRow evaluates a command, and compares what it reads and writes with its row. It reports
// whether the command has written.
func checkRow(t *testing.T, spec *Spec, a args, stored keyspace) (wrote bool) {
	t.Helper()
	var request Request
	if request.Parse(message.Request{Commands: []args{a}}, nil) != nil {
		return false
	}
	source := recorder{keyspace: stored, read: map[string]Depth{}}
	outcome, err := new(Tx).Evaluate(new(request.Plan()), Time{Clock: 1000}, source, nil)
	if err != nil {
		t.Fatalf("%q: %v", a, err)
	}
	declared := map[string]Depth{}
	for _, want := range NewGroup(&request).Wants() {
		declared[string(want.Key)] = want.Depth
	}
	for key, depth := range source.read {
		if depth > declared[key] {
			t.Fatalf("%q reads more of the key %q than the columns Keys and Reads allow", a, key[1:])
		}
	}
	written := map[string]bool{}
	for _, e := range outcome.Effects {
		if _, ok := declared[string(e.Key)]; !ok || !spec.Writes() {
			t.Fatalf("%q writes the key %q, which the columns Op and Keys do not allow", a, e.Key[1:])
		}
		written[string(e.Key)] = true
	}
	proves := spec.Proof(a)
	if outcome.Rejected != nil || !proves(outcome.Replies[0]) {
		return len(written) > 0
	}
	for key := range spec.KeysOf(a) {
		if !written[string(UserKey(key))] {
			t.Fatalf("%q does not write the key %q, although the column Proof says so", a, key)
		}
	}
	return true
}
