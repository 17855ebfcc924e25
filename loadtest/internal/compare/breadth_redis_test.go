package compare

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
)

// This file has the operations of the benchmark of breadth for the Redis protocol.

// perConnection gives each caller a connection to the first node.
func (r *trial) perConnection(newCaller func(c *conn) caller) (callerSource, error) {
	return func() (caller, error) {
		c, err := r.dial(r.ctx, r.redisAddr)
		return newCaller(c), err
	}, r.fillKeys()
}

func only(c *conn) func(string) *conn { return func(string) *conn { return c } }

// pipelines counts each command of a pipeline as a request.
func pipelines(cmd command, depth int) operation {
	return func(r *trial) (callerSource, error) {
		return r.perConnection(func(c *conn) caller {
			return pipelineCaller(cmd, r.keys.keySpace, r.elements(depth), only(c))
		})
	}
}

func multiKey(newCaller func(*keySpace, int, func(string) *conn) caller, keys int) operation {
	return func(r *trial) (callerSource, error) {
		return r.perConnection(func(c *conn) caller {
			return asOneRequest(newCaller(r.keys.keySpace, r.elements(keys), only(c)))
		})
	}
}

// tally sums up a reply.
type tally struct {
	// values counts the strings and numbers, and bytes is the size of the strings.
	values, bytes int
	// number is the last value, if that is a number.
	number int
}

// add reads a whole reply. A null or an error within it is an error.
func (t *tally) add(c *conn) error {
	first, err := c.in.Peek(1)
	if err != nil {
		return broken(err)
	}
	isArray := first[0] == '*'
	text, size, err := c.replyLine()
	switch {
	case err != nil:
		return err
	case isArray:
		length, _ := strconv.Atoi(string(text))
		for i := 0; i < length && err == nil; i++ {
			err = t.add(c)
		}
		return err
	case size < 0 && text == nil:
		return errMissing
	}
	t.values++
	if size < 0 {
		t.number, _ = strconv.Atoi(string(text))
		return nil
	}
	t.bytes += size
	_, err = c.in.Discard(size + len("\r\n"))
	return broken(err)
}

// expectation returns the exact number of values of a reply, and the lowest bytes and number.
type expectation func(r *trial) tally

func oneReply(*trial) tally    { return tally{values: 1} }
func positive(*trial) tally    { return tally{values: 1, number: 1} }
func twoPositive(*trial) tally { return tally{values: 2, number: 1} }
func longText(*trial) tally    { return tally{values: 1, bytes: 500} }
func oneValue(r *trial) tally  { return tally{values: 1, bytes: r.keys.valueBytes} }
func allKeys(r *trial) tally   { return tally{values: 1, number: r.keys.count()} }
func oneGroup(r *trial) tally {
	return tally{values: r.keys.perPrefix, bytes: r.keys.perPrefix * r.keys.keyBytes}
}
func allElements(r *trial) tally { return tally{values: r.members, bytes: r.members * r.keys.keyBytes} }
func allFields(r *trial) tally {
	return tally{values: 2 * r.members, bytes: r.members * (r.keys.keyBytes + r.keys.valueBytes)}
}

// commands sends the commands of a template at once, as one request, and checks the last reply.
// Semicolons separate the commands, and [trial.variables] lists their variables.
func commands(template string, expected expectation) operation {
	return func(r *trial) (callerSource, error) {
		return r.perConnection(func(c *conn) caller { return templateCaller(c, template, r.variables(), expected(r)) })
	}
}

// variables returns the functions that draw the variables of a template, for one caller.
func (r *trial) variables() map[string]func() string {
	values := r.keys.newValueBuffer()
	return map[string]func() string{
		"$key":        r.keys.random,
		"$value":      func() string { return string(values.of("")) },
		"$prefix":     func() string { return anyOf(r.keys.prefixes) },
		"$last":       func() string { return strconv.Itoa(r.keys.perPrefix - 1) },
		"$collection": func() string { return anyOf(r.collections) },
		"$member":     func() string { return r.keys.at(rand.N(r.members)) },
	}
}

var variable = regexp.MustCompile(`\$[a-z]+`)

// compileWord returns a function that draws a word with at most one variable.
func compileWord(word string, variables map[string]func() string) func() string {
	name := variable.FindString(word)
	if name == "" {
		return func() string { return word }
	}
	before, after, _ := strings.Cut(word, name)
	draw := variables[name]
	return func() string { return before + draw() + after }
}

func templateCaller(c *conn, template string, variables map[string]func() string, want tally) caller {
	var compiled [][]func() string
	for text := range strings.SplitSeq(template, ";") {
		var words []func() string
		for word := range strings.FieldsSeq(text) {
			words = append(words, compileWord(word, variables))
		}
		compiled = append(compiled, words)
	}
	return func() (int, error) {
		for _, words := range compiled {
			c.out = appendLength(c.out, '*', len(words))
			for _, word := range words {
				c.out = appendWord(c.out, word())
			}
		}
		err := c.send()
		var got tally
		for i := 0; i < len(compiled) && err == nil; i++ {
			got = tally{}
			err = got.add(c)
		}
		if err == nil && (got.values != want.values || got.bytes < want.bytes || got.number < want.number) {
			err = fmt.Errorf("the reply has %+v, want %+v", got, want)
		}
		return 1, broken(err) // after an error, a part of the reply may be unread
	}
}

// script runs a script on one key.
func script(source, key string, expected expectation) operation {
	return func(r *trial) (callerSource, error) {
		c, err := r.dial(r.ctx, r.redisAddr)
		if err != nil {
			return nil, err
		}
		digest, err := c.loadScript(source)
		if err != nil {
			return nil, err
		}
		return commands("EVALSHA "+digest+" 1 "+key, expected)(r)
	}
}

// on runs an operation on collections of a size, which together have at least 10,000 elements.
func on(t collectionType, size int, op operation) operation {
	return func(r *trial) (callerSource, error) {
		r.members = min(r.elements(size), r.keys.count())
		for i := range scaled(10_000, r.keyFactor/float64(r.members)) {
			r.collections = append(r.collections, fmt.Sprintf("%s:%d:%d", t.add, size, i))
		}
		err := r.once(r.collections[0], func() error { return r.addElements(t, r.collections, r.members) })
		if err != nil {
			return nil, err
		}
		return op(r)
	}
}

// refilled first makes a list longer than a run can pop.
func refilled(list string, op operation) operation {
	const popsPerSecond = 200_000
	return func(r *trial) (callerSource, error) {
		c, err := r.dial(r.ctx, r.redisAddr)
		if err != nil {
			return nil, err
		}
		length, err := c.number(listType.length, list)
		if err != nil {
			return nil, err
		}
		needed := int(popsPerSecond * (r.WarmUp + r.Duration).Seconds())
		if err := r.addElements(listType, []string{list}, needed-length); err != nil {
			return nil, err
		}
		return op(r)
	}
}

// addElements adds count elements to each collection. Members are named like the keys.
func (r *trial) addElements(t collectionType, collections []string, count int) error {
	const atOnce = 500
	c, err := r.dial(r.ctx, r.redisAddr)
	values := r.keys.newValueBuffer()
	for _, key := range collections {
		for first := 0; first < count && err == nil; first += atOnce {
			words := []string{t.add, key}
			for i := first; i < min(first+atOnce, count); i++ {
				words = t.appendNamed(words, i, r.keys.at(i%r.keys.count()), values)
			}
			_, err = c.do(words...)
		}
	}
	return err
}

const continued, restarted = true, false

// scanPages counts one request for each count keys, so that short pages gain nothing.
func scanPages(count int, continues bool) operation {
	return func(r *trial) (callerSource, error) {
		return r.perConnection(func(c *conn) caller { return scanCaller(c, r.elements(count), continues) })
	}
}

func scanCaller(c *conn, count int, continues bool) caller {
	const maxPages = 1000
	cursor := "0"
	received := 0
	return func() (int, error) {
		if !continues {
			cursor = "0"
			received = 0
		}
		for range maxPages {
			if _, err := c.do("SCAN", cursor, "COUNT", strconv.Itoa(count)); err != nil {
				return 1, err
			}
			next, errCursor := c.reply()
			cursor = string(next)
			var page tally
			if err := cmp.Or(errCursor, page.add(c)); err != nil {
				return 1, broken(err)
			}
			received += page.values
			if received >= count {
				requests := received / count
				received %= count
				return requests, nil
			}
		}
		return 1, errMissing
	}
}
