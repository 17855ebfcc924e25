package conformance_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// This file plays one program on the store and on Redis, and compares the replies and the data.

var (
	// errDiverged ends a program after an intended difference that leaves other data, as SPOP does.
	errDiverged = errors.New("the data differ in an intended way")
	// errDisturbed ends an attempt whose requests have timed out or met a failover, as on a busy machine.
	errDisturbed = errors.New("the store was too slow")
)

// referee plays programs, one at a time.
type referee struct {
	*visitor
	// redis has a connection to Redis for each user. keeper is one more, which undoes failed requests.
	redis  map[user]*session
	keeper *session
	// replies counts the equal ones.
	replies int
}

func newReferee(v *visitor, redisAddr string) *referee {
	r := &referee{visitor: v, redis: map[user]*session{}, keeper: newSession(rawredis.Dial(v.t, redisAddr))}
	for _, u := range []user{owner, tenant, reader} {
		r.redis[u] = newSession(rawredis.Dial(v.t, redisAddr))
		r.redis[u].Do(rawredis.Steps("AUTH " + string(u) + " secret"))
	}
	return r
}

// hangUp resets the connections after a program has ended early, because they may be in a transaction, or
// watch keys.
func (r *referee) hangUp() {
	for _, s := range r.sessions {
		s.Socket.Close()
	}
	clear(r.sessions)
	for _, s := range r.redis {
		s.Do(rawredis.Steps("UNWATCH"))
	}
}

// play returns the data that a program leaves in the store. They are also valid with errDiverged.
func (r *referee) play(p program) (contents, error) {
	err := r.setUp(p)
	for _, round := range p.rounds {
		if err == nil {
			err = r.playRound(p, round)
		}
	}
	if err != nil && !errors.Is(err, errDiverged) {
		return contents{}, err
	}
	ours, readErr := readContents(r.owner(int(p.seed)), p)
	if readErr != nil {
		return contents{}, readErr
	}
	if err != nil {
		return ours, err
	}
	theirs := slices.Concat(r.keeper.send("3", ours.reads...)...)
	for i, read := range ours.reads {
		x := exchange{Step: read.steps[0], ours: ours.replies[i], theirs: theirs[i]}
		if err := r.judge(p, x); err != nil {
			return ours, fmt.Errorf("at the end, in database %s: %w", read.database, err)
		}
	}
	return ours, nil
}

func (r *referee) setUp(p program) error {
	fill := request{p.databases[0], p.setUp}
	ours := r.owner(int(p.seed)).send("3", fill)[0]
	theirs := r.keeper.send("3", fill)[0]
	if err := disturbance(ours); err != nil {
		return err
	}
	if p.expiring {
		exists := request{p.databases[0], rawredis.Steps("EXISTS " + p.keys[0])}
		for _, s := range []*session{r.owner(int(p.seed)), r.keeper} {
			await.True(r.t, "the key to expire", func() bool { return s.send("3", exists)[0][0].Text == "0" })
		}
	}
	return r.judgeAll(p, p.setUp, ours, theirs)
}

// playRound asks the store first, because its replies say which requests Redis must undo.
func (r *referee) playRound(p program, round round) error {
	if round.stored {
		r.owner(round.node).Do(rawredis.Steps("DBSIZE"))
	}
	var all [][]rawredis.Value
	if round.way.speaksRedis() {
		all = r.sendRedis(p, round)
	} else {
		for _, request := range round.requests {
			all = append(all, []rawredis.Value{r.sendCommands(round, request)})
		}
	}
	if err := disturbance(slices.Concat(all...)); err != nil {
		return err
	}
	for i, request := range round.requests {
		if err := r.playRequest(p, round, request, all[i]); err != nil {
			return fmt.Errorf("request %d of the round with %s: %w", i+1, round, err)
		}
	}
	return nil
}

// playRequest sends a request to Redis, and compares the replies with those of the store.
//
// The store undoes a transaction or a script that fails, and Redis keeps its writes. So the referee undoes
// them in Redis. The rest of the program then shows whether the store has undone everything.
func (r *referee) playRequest(p program, round round, next request, ours []rawredis.Value) error {
	failed := ours[len(ours)-1].IsError()
	if failed && (next.isTransaction() || next.isScript()) {
		r.eachKey(p, "COPY key saved:key")
		defer r.eachKey(p, "DEL key;RENAME saved:key key")
	}
	theirs := r.redis[round.user].send(round.protocol, next)[0]
	switch {
	case failed && round.user != owner && lacksRights(ours, theirs):
		r.replies++
		return nil
	case anyReply(ours, isDenial) && slices.ContainsFunc(withCalls(next.steps...), mergesForeignKey):
		return errDiverged
	case round.way.speaksRedis():
		return r.judgeAll(p, next.steps, ours, theirs)
	}
	// HTTP has one reply for a transaction, which is the first error if a command is not even queued.
	last := len(theirs) - 1
	if refused := slices.IndexFunc(theirs, rawredis.Value.IsError); refused >= 0 {
		return r.judgeAll(p, next.steps[refused:refused+1], ours, theirs[refused:])
	}
	ours = append(slices.Clone(theirs[:last]), withTypesOf(theirs[last], ours[0]))
	return r.judgeAll(p, next.steps, ours, theirs)
}

// eachKey sends commands to Redis for each key of a program, in both its databases.
func (r *referee) eachKey(p program, commands string) {
	var requests []request
	for _, database := range p.databases {
		for _, key := range p.keys {
			requests = append(requests, request{database, rawredis.Steps(strings.ReplaceAll(commands, "key", key))})
		}
	}
	r.keeper.send("3", requests...)
}

// lacksRights reports whether a request of a limited user is right to fail. The two servers have other words
// for rights, and check them in another order than the arguments.
func lacksRights(ours, theirs []rawredis.Value) bool {
	return anyReply(theirs, isDenial) || anyReply(ours, isDenial) && anyReply(theirs, rawredis.Value.IsError)
}

// mergesForeignKey reports whether a command is a PFMERGE without sources, into a key outside the prefix of
// the limited users. Redis 7.0 fails to check the rights to that key.
func mergesForeignKey(s rawredis.Step) bool {
	return s.Name() == "pfmerge" && len(s.Args) == 2 && !strings.HasPrefix(s.Args[1], tenantPrefix)
}

func isDenial(v rawredis.Value) bool {
	return v.IsError() && (strings.HasPrefix(v.Text, "NOPERM") || strings.Contains(v.Text, "The user executing the script"))
}

// anyReply reports whether a reply or one of its items, at any depth, fulfils a condition.
func anyReply(replies []rawredis.Value, condition func(rawredis.Value) bool) bool {
	return slices.ContainsFunc(replies, func(v rawredis.Value) bool { return condition(v) || anyReply(v.Items, condition) })
}

func (r *referee) judgeAll(p program, script []rawredis.Step, ours, theirs []rawredis.Value) error {
	for _, x := range slices.Concat(exchangesOf(script, ours, theirs)...) {
		if err := r.judge(p, x); err != nil {
			return err
		}
	}
	return nil
}

// judge returns nil if two replies are equal, or differ in an intended way that leaves the data equal.
func (r *referee) judge(p program, x exchange) error {
	// In a script, redis.pcall catches some errors for rights, which have other words.
	if equivalent(x) || isDenial(x.theirs) && x.ours.IsError() {
		r.replies++
		return nil
	}
	x.script = p.steps()
	switch excuse := excuseFor(x); {
	case excuse < 0:
		return fmt.Errorf("%s\n store %.400q\n Redis %.400q", abridge(x.Step), x.ours.Raw, x.theirs.Raw)
	case differences[excuse].effect == otherData:
		return errDiverged
	default:
		return nil
	}
}

// disturbance returns an [errDisturbed] if a reply shows one.
func disturbance(replies []rawredis.Value) error {
	for _, v := range replies {
		slowScript := strings.HasPrefix(v.Raw, "-BUSY") || strings.HasPrefix(v.Raw, "-LIMIT the script did not end")
		damage := v.IsError() && strings.Contains(v.Text, "damaged") // it has the code of a timeout
		if !damage && (timedOut(v) || slowScript || strings.HasPrefix(v.Raw, "-MOVED")) {
			return fmt.Errorf("%w: %s", errDisturbed, v.Text)
		}
	}
	return nil
}

// contents are the data of a program in the store: commands that read all of them, and their replies.
type contents struct {
	reads   []request
	replies []rawredis.Value
	// existing is the number of keys that exist.
	existing int
}

// readsOfTypes has the commands that read all of a key, for each reply of TYPE.
var readsOfTypes = map[string]string{
	"string": "GET key", "hash": "HGETALL key", "list": "LRANGE key 0 -1", "set": "SMEMBERS key",
	"zset":   "ZRANGE key 0 -1 WITHSCORES;ZSCAN key 0 COUNT 8000", // each reads another tree
	"stream": "XINFO STREAM key FULL COUNT 0",
}

func readContents(s *session, p program) (contents, error) {
	var c contents
	read := func(requests []request) []rawredis.Value {
		replies := slices.Concat(s.send("3", requests...)...)
		c.reads = append(c.reads, requests...)
		c.replies = append(c.replies, replies...)
		return replies
	}
	var types, values, sketches []request
	for _, database := range p.databases {
		for _, key := range p.keys {
			types = append(types, request{database, rawredis.Steps("TYPE " + key)})
		}
	}
	for i, kind := range read(types) {
		if form, exists := readsOfTypes[kind.Text]; exists {
			c.existing++
			for _, s := range rawredis.Steps(strings.ReplaceAll("PEXPIRETIME key;"+form, "key", types[i].steps[0].Args[1])) {
				values = append(values, request{types[i].database, []rawredis.Step{s}})
			}
		}
	}
	for i, v := range read(values) {
		if strings.HasPrefix(v.Text, "HYLL") { // its bytes may differ, so its count is compared
			sketches = append(sketches, request{values[i].database, rawredis.Steps("PFCOUNT " + values[i].steps[0].Args[1])})
		}
	}
	read(sketches)

	if err := disturbance(c.replies); err != nil {
		return c, err
	}
	if i := slices.IndexFunc(c.replies, rawredis.Value.IsError); i >= 0 {
		return c, fmt.Errorf("at the end, in database %s: %s\n store %q", c.reads[i].database, c.reads[i].steps[0], c.replies[i].Raw)
	}
	return c, nil
}
