package overhttp

import (
	"regexp"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// reader has the commands that read a type.
type reader struct {
	// length is the command that counts the elements.
	length string
	// first is the position of the first page, and positions matches all valid ones.
	first     string
	positions *regexp.Regexp
	// command returns the command for a page, without its key.
	command func(position string, limit int) []string
	// decode returns the elements in the reply to that command, and the next position, or "" at the end.
	decode func(reply message.Reply, position string, limit int) (elements []api.Element, next string)
}

var (
	scanCursors = regexp.MustCompile(`^\d{1,20}$`)
	indexes     = regexp.MustCompile(`^\d{1,18}$`)
	entryIDs    = regexp.MustCompile(`^\d{1,20}-\d{1,20}$`)
)

var readers = map[string]reader{
	api.TypeHash:      {"hlen", "0", scanCursors, scanWith("hscan"), decodeScan(fields)},
	api.TypeSet:       {"scard", "0", scanCursors, scanWith("sscan"), decodeScan(values)},
	api.TypeList:      {"llen", "0", indexes, rangeWith("lrange"), decodeRange(values)},
	api.TypeSortedSet: {"zcard", "0", indexes, rangeWith("zrange", "withscores"), decodeRange(scored)},
	api.TypeStream:    {"xlen", "0-0", entryIDs, entriesFrom, decodeEntries},
}

func scanWith(name string) func(string, int) []string {
	return func(position string, limit int) []string {
		return []string{name, position, "count", strconv.Itoa(limit)}
	}
}

func decodeScan(convert func([]message.Reply) []api.Element) func(message.Reply, string, int) ([]api.Element, string) {
	return func(reply message.Reply, _ string, _ int) ([]api.Element, string) {
		elements := convert(reply.Items[1].Items)
		next := string(reply.Items[0].Bytes)
		if next == "0" {
			return elements, ""
		}
		return elements, next
	}
}

// rangeWith asks for one element beyond the limit, which shows whether another page follows.
func rangeWith(name string, options ...string) func(string, int) []string {
	return func(position string, limit int) []string {
		return append([]string{name, position, indexAfter(position, limit)}, options...)
	}
}

func decodeRange(convert func([]message.Reply) []api.Element) func(message.Reply, string, int) ([]api.Element, string) {
	return func(reply message.Reply, position string, limit int) ([]api.Element, string) {
		elements := convert(reply.Items)
		if len(elements) <= limit {
			return elements, ""
		}
		return elements[:limit], indexAfter(position, limit)
	}
}

func indexAfter(position string, count int) string {
	index, _ := strconv.ParseInt(position, 10, 64) // it has matched indexes
	return strconv.FormatInt(index+int64(count), 10)
}

// entriesFrom asks for one entry beyond the limit, at which the next page begins.
func entriesFrom(id string, limit int) []string {
	return []string{"xrange", id, "+", "count", strconv.Itoa(limit + 1)}
}

func decodeEntries(reply message.Reply, _ string, limit int) ([]api.Element, string) {
	elements := make([]api.Element, len(reply.Items))
	for i, entry := range reply.Items {
		elements[i] = api.Element{ID: string(entry.Items[0].Bytes), Fields: fields(entry.Items[1].Items)}
	}
	if len(elements) <= limit {
		return elements, ""
	}
	return elements[:limit], elements[limit].ID
}

func values(items []message.Reply) []api.Element {
	elements := make([]api.Element, len(items))
	for i, item := range items {
		elements[i].Value = bytesOf(item)
	}
	return elements
}

// fields converts a list of alternating names and values.
func fields(items []message.Reply) []api.Element {
	elements := make([]api.Element, 0, len(items)/2)
	for pair := range slices.Chunk(items, 2) {
		elements = append(elements, api.Element{Field: bytesOf(pair[0]), Value: bytesOf(pair[1])})
	}
	return elements
}

// scored converts a list of alternating members and scores.
func scored(items []message.Reply) []api.Element {
	elements := make([]api.Element, 0, len(items)/2)
	for pair := range slices.Chunk(items, 2) {
		score, _ := strconv.ParseFloat(string(pair[1].Bytes), 64) // the store has written it
		elements = append(elements, api.Element{Value: bytesOf(pair[0]), Score: &score})
	}
	return elements
}

// bytesOf never returns nil, which an element has only for what its type lacks.
func bytesOf(r message.Reply) []byte {
	if r.Bytes == nil {
		return []byte{}
	}
	return r.Bytes
}
