package conformance_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// This file draws the programs of [TestCombinationsAgainstRedis].

// program is what one seed draws: keys of its own, and some rounds of requests on them. No other program
// uses these keys, so many can run at the same time.
type program struct {
	seed uint64
	// summary says what was drawn for the whole program.
	summary string
	// guarded is set if the program needs a cluster with users.
	guarded   bool
	keys      [3]string
	databases [2]string
	// setUp fills the keys. If expiring is set, it gives the first key a millisecond to live.
	setUp    []rawredis.Step
	expiring bool
	rounds   []round
}

// round has requests that one client sends.
type round struct {
	way  way
	user user
	// node is the index of the node that the client knows.
	node     int
	protocol string
	// pipelined is set if a Redis client sends all requests before it reads a reply.
	pipelined bool
	// stored is set if the nodes first move their recent writes from memory to the storage.
	stored   bool
	requests []request
}

// request is atomic: a command, a script of Lua, or the steps from MULTI to EXEC.
type request struct {
	database string
	steps    []rawredis.Step
}

func (r request) isTransaction() bool { return r.steps[0].Name() == "multi" }

func (r request) isScript() bool { return len(r.steps[0].Calls) > 0 }

// withCalls returns steps, and all commands that they run.
func withCalls(script ...rawredis.Step) []rawredis.Step {
	all := slices.Clone(script)
	for _, s := range script {
		all = append(all, withCalls(s.Calls...)...)
	}
	return all
}

// user is the name of a user that both the store and Redis have.
type user string

const (
	// owner has all rights. In a cluster without users, it stands for any client.
	owner user = "owner"
	// tenant may use the keys that begin with tenantPrefix, and reader may only read them.
	tenant user = "tenant"
	reader user = "reader"

	tenantPrefix = "app/"
)

// weighted is a choice that is drawn in proportion to its weight.
type weighted[T any] struct {
	weight int
	choice T
}

func drawFrom[T any](random *rand.Rand, choices []weighted[T]) T {
	total := 0
	for _, c := range choices {
		total += c.weight
	}
	draw := random.IntN(total)
	for draw >= choices[0].weight {
		draw -= choices[0].weight
		choices = choices[1:]
	}
	return choices[0].choice
}

// programmer draws one program.
type programmer struct {
	*episode
	guarded bool
	// oneTag is set if all keys have the same tag, and so are in one partition.
	oneTag bool
}

// drawProgram returns the program of a seed. Each attempt to play it, from 0 on, has other names of keys.
func drawProgram(seed uint64, attempt int) program {
	a := &author{Rand: rand.New(rand.NewPCG(seed, 1))}
	p := programmer{episode: &episode{author: a}, guarded: a.IntN(3) == 0, oneTag: a.IntN(3) == 0}
	a.words = p.word
	familyName := p.pick(slices.Sorted(maps.Keys(families)))
	p.family = families[familyName]
	p.drawLayout()
	p.drawKeys(fmt.Sprint(seed, strings.Repeat("+", attempt)))
	p.drawDatabases()

	drawn := program{seed: seed, guarded: p.guarded, keys: p.keys, databases: p.databases}
	drawn.setUp = p.setUp()
	lifetime := p.pick([]string{"", "", "", "EXPIRE key seconds", "PEXPIREAT key 4000000000499", "PEXPIRE key 1"})
	if lifetime != "" {
		expire := p.fill(strings.Fields(lifetime))
		expire[1] = p.keys[0]
		drawn.setUp = append(drawn.setUp, rawredis.Step{Args: expire})
		drawn.expiring = expire[2] == "1"
	}
	for range 2 + p.IntN(2) {
		drawn.rounds = append(drawn.rounds, p.round())
	}
	drawn.summary = fmt.Sprintf("%s, %d elements of width %d, in database %s", familyName, p.layout.elements, p.layout.width, p.databases[0])
	return drawn
}

func (p programmer) drawLayout() {
	p.layout = drawFrom(p.Rand, layouts)
	if p.layout.elements > 0 {
		p.layout.elements = max(1, p.layout.elements+p.IntN(5)-2)
	}
	if p.family.add == "APPEND" { // a string has no pages, and each append writes all of it
		p.layout.elements = min(p.layout.elements, 9)
	}
}

// drawKeys names the keys. In a cluster with users, the last one may be foreign to the tenant.
func (p programmer) drawKeys(name string) {
	name += p.pick([]string{"", "", "", "\xff\x00"})
	tag := p.IntN(100)
	for i := range p.keys {
		if !p.oneTag {
			tag = p.IntN(100)
		}
		p.keys[i] = fmt.Sprintf("%s{%d}%s%c", tenantPrefix, tag, name, 'a'+i)
	}
	if p.guarded && p.IntN(2) == 0 {
		p.keys[2] = strings.TrimPrefix(p.keys[2], tenantPrefix)
	}
}

func (p programmer) drawDatabases() {
	numbers := p.Perm(api.Databases)[:2]
	if place := p.IntN(3); place < len(numbers) && !slices.Contains(numbers, 0) {
		numbers[place] = 0
	}
	p.databases = [2]string{strconv.Itoa(numbers[0]), strconv.Itoa(numbers[1])}
}

// setUp returns the commands that fill the keys. The other database may have a key of the same name.
func (p programmer) setUp() []rawredis.Step {
	p.oddity = 1 << 30
	some := func() int { return min(p.near(), 70, p.layout.elements) * p.IntN(2) }
	return slices.Concat(
		rawredis.Steps("SELECT "+p.databases[1]),
		p.fillKey(p.keys[0], p.family, some()),
		rawredis.Steps("SELECT "+p.databases[0]),
		p.fillKey(p.keys[2], p.otherFamily(), min(some(), 3)),
		p.fillKey(p.keys[1], p.family, min(p.near(), 100, p.layout.elements)),
		p.fillKey(p.keys[0], p.family, p.layout.elements),
	)
}

func (p programmer) round() round {
	r := round{way: drawFrom(p.Rand, ways), user: owner, node: p.IntN(3), protocol: "3", stored: p.IntN(100) == 0}
	if p.guarded && r.way != embeddedClient {
		r.user = drawFrom(p.Rand, []weighted[user]{{1, owner}, {4, tenant}, {1, reader}})
	}
	if r.way.speaksRedis() {
		r.protocol = p.pick([]string{"2", "3"})
		r.pipelined = p.IntN(2) == 0
	}
	for range 1 + p.IntN(3) {
		r.requests = append(r.requests, p.requests(r.way)...)
	}
	return r
}

// requests returns a few commands, a script, or a transaction. Few words of a transaction are odd,
// because one error undoes everything.
func (p programmer) requests(w way) []request {
	database := p.databases[0]
	if p.IntN(8) == 0 {
		database = p.databases[1]
	}
	switch p.IntN(4) {
	case 0:
		p.oddity = 10
		return []request{{database, []rawredis.Step{p.script(w)}}}
	case 1:
		p.oddity = 30
		return append(p.watch(w, database), p.transaction(w, database))
	default:
		p.oddity = 8
		return p.singly(database, 1+p.IntN(2))
	}
}

// singly returns a request for each command of n forms.
func (p programmer) singly(database string, n int) (requests []request) {
	for _, s := range p.mixed(n, false) {
		requests = append(requests, request{database, []rawredis.Step{s}})
	}
	return requests
}

// script uses a digest only on the Redis ports, because HTTP cannot load a script.
func (p programmer) script(w way) rawredis.Step { return p.lua(w.speaksRedis() && p.IntN(2) == 0) }

// watch may return a WATCH, and a command that may touch its keys. A cluster client has one connection
// for each node, so it watches only keys that are in the slot of the transaction.
func (p programmer) watch(w way, database string) []request {
	canWatch := w == plainClient || w == clusterClient && p.oneTag
	if !canWatch || p.IntN(2) == 0 {
		return nil
	}
	watch := request{database, []rawredis.Step{{Args: p.fill([]string{"WATCH", "key", "key"})}}}
	return append([]request{watch}, p.singly(database, p.IntN(2))...)
}

// transaction returns one that ends in the database in which it begins.
func (p programmer) transaction(w way, database string) request {
	script := rawredis.Steps("MULTI")
	if w == clusterClient { // the first key decides the node, and an odd command may have none
		script = append(script, rawredis.Steps("TYPE "+p.keys[p.IntN(2)])...)
	}
	for range 1 + p.IntN(3) {
		next := p.mixed(1, false)
		if p.IntN(4) == 0 {
			next = []rawredis.Step{p.script(w)}
		}
		if w.speaksRedis() && p.IntN(5) == 0 {
			next = slices.Concat(rawredis.Steps("SELECT "+p.pick(p.databases[:])), next, rawredis.Steps("SELECT "+database))
		}
		script = append(script, next...)
	}
	return request{database, append(script, rawredis.Steps("EXEC")...)}
}

// steps returns the steps of all requests.
func (p program) steps() (all []rawredis.Step) {
	for _, r := range p.rounds {
		for _, request := range r.requests {
			all = append(all, request.steps...)
		}
	}
	return all
}

func (r round) String() string {
	text := fmt.Sprintf("%s, as %s, through node %d, RESP%s", r.way, r.user, 1+r.node, r.protocol)
	if r.pipelined {
		text += ", pipelined"
	}
	if r.stored {
		text += ", after DBSIZE"
	}
	return text
}

// transcript returns all steps of the program, for one connection. An ECHO says how each round was sent.
func (p program) transcript() []rawredis.Step {
	all := slices.Clone(p.setUp)
	database := p.databases[0]
	for _, r := range p.rounds {
		all = append(all, rawredis.Step{Args: []string{"ECHO", r.String()}})
		for _, request := range r.requests {
			if request.database != database {
				database = request.database
				all = append(all, rawredis.Steps("SELECT "+database)...)
			}
			all = append(all, request.steps...)
		}
	}
	return all
}

// abridge returns a step for a reader: without the padding of members, and with the commands that a script
// calls in place of its source.
func abridge(s rawredis.Step) string {
	if !strings.HasPrefix(s.Name(), "eval") {
		return fmt.Sprintf("%.200s", strings.Join(strings.Fields(s.String()), " "))
	}
	declared, _ := strconv.Atoi(s.Args[2])
	text := fmt.Sprintf("%s of a script with the KEYS %q, in RESP%s:", s.Args[0], s.Args[3:3+declared], s.Args[3+declared])
	for _, call := range s.Calls {
		text += "\n      " + abridge(call)
	}
	return text
}
