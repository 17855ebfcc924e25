package harness

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Collections is what a database must hold in one large collection of each type. All five have
// the elements with the numbers from First to before Next.
type Collections struct {
	Database    int
	First, Next int
}

const (
	// firstElements gives each collection a tree of pages with three levels.
	firstElements = 600
	// moreElements are added by each later step, and half as many are removed.
	moreElements = 40
)

// element returns the text of an element. The texts of neighbors are far apart in a sorted tree,
// and some are larger than a page. Each database has its own, so that a misplaced page shows.
func (s *Collections) element(number int) string {
	padding := 20
	if number%250 == 249 {
		padding = 5000
	}
	return fmt.Sprintf("%03d db%d #%d \x00\xff%s", number*617%1000, s.Database, number, strings.Repeat(".", padding))
}

// collectionType says how to change and read a collection of one type. The commands lack their key.
type collectionType struct {
	key         string
	add, remove func(number, element string) []string
	readAll     []string
	// shown is how readAll shows an element.
	shown func(number, element string) []string
	// sorted is set if readAll promises no order.
	sorted bool
}

var collectionTypes = []collectionType{
	{
		key:     "collections/list",
		add:     func(_, element string) []string { return []string{"RPUSH", element} },
		remove:  func(_, _ string) []string { return []string{"LPOP"} },
		readAll: []string{"LRANGE", "0", "-1"},
		shown:   func(_, element string) []string { return []string{element} },
	}, {
		key:     "collections/hash",
		add:     func(number, element string) []string { return []string{"HSET", element, number} },
		remove:  func(_, element string) []string { return []string{"HDEL", element} },
		readAll: []string{"HGETALL"},
		shown:   func(number, element string) []string { return []string{element, number} },
		sorted:  true,
	}, {
		key:     "collections/set",
		add:     func(_, element string) []string { return []string{"SADD", element} },
		remove:  func(_, element string) []string { return []string{"SREM", element} },
		readAll: []string{"SMEMBERS"},
		shown:   func(_, element string) []string { return []string{element} },
		sorted:  true,
	}, {
		key:     "collections/zset",
		add:     func(number, element string) []string { return []string{"ZADD", number, element} },
		remove:  func(_, element string) []string { return []string{"ZREM", element} },
		readAll: []string{"ZRANGE", "0", "-1", "WITHSCORES"},
		shown:   func(number, element string) []string { return []string{element, number} },
	}, {
		key:     "collections/stream",
		add:     func(number, element string) []string { return []string{"XADD", number + "-1", "field", element} },
		remove:  func(number, _ string) []string { return []string{"XDEL", number + "-1"} },
		readAll: []string{"XRANGE", "-", "+"},
		shown:   func(number, element string) []string { return []string{number + "-1", "field", element} },
	},
}

// command inserts the key after the name of a command.
func (c collectionType) command(words []string) []string {
	return slices.Concat(words[:1], []string{c.key}, words[1:])
}

// Grow adds elements to each collection, and removes its oldest ones.
func (s *Collections) Grow(t *testing.T, ctx context.Context, cl *client.Client) {
	t.Helper()
	first := s.First + moreElements/2
	next := max(s.Next+moreElements, firstElements)
	for _, c := range collectionTypes {
		var commands [][]string
		for i := s.Next; i < next; i++ {
			commands = append(commands, c.command(c.add(strconv.Itoa(i), s.element(i))))
		}
		for i := s.First; i < first; i++ {
			commands = append(commands, c.command(c.remove(strconv.Itoa(i), s.element(i))))
		}
		_, err := cl.Database(s.Database).Commands(ctx, commands...)
		must(t, "change "+c.key, err)
	}
	s.First = first
	s.Next = next
}

// Check fails unless each collection has exactly its elements.
func (s *Collections) Check(t *testing.T, ctx context.Context, cl *client.Client) {
	t.Helper()
	for _, c := range collectionTypes {
		var want []string
		for i := s.First; i < s.Next; i++ {
			want = append(want, fmt.Sprintf("%q", c.shown(strconv.Itoa(i), s.element(i))))
		}
		reply, err := cl.Database(s.Database).Command(ctx, c.command(c.readAll)...)
		must(t, "read "+c.key, err)
		var got []string
		for texts := range slices.Chunk(Texts(reply), len(c.shown("", ""))) {
			got = append(got, fmt.Sprintf("%q", texts))
		}
		if c.sorted {
			slices.Sort(want)
			slices.Sort(got)
		}
		if len(got) != len(want) {
			t.Fatalf("%s in database %d has %d elements, want %d", c.key, s.Database, len(got), len(want))
		}
		for i := range want {
			if got[i] != want[i] {
				t.Fatalf("%s in database %d has %.80s, want %.80s", c.key, s.Database, got[i], want[i])
			}
		}
	}
}

// Texts returns the strings and numbers at all depths of a reply.
func Texts(reply api.Reply) (texts []string) {
	if reply.Kind != api.ReplyList && reply.Kind != api.ReplyMap {
		return []string{reply.Text}
	}
	for _, item := range reply.Items {
		texts = append(texts, Texts(item)...)
	}
	return texts
}
