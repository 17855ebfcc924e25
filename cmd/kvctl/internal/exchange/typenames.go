package exchange

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// This file has the words that files use for the types of Redis, in the form of [plainName].

var typesByName = map[string]valuetype.Type{
	"": valuetype.String, "string": valuetype.String, "strings": valuetype.String, "str": valuetype.String,
	"hash": valuetype.Hash, "hashes": valuetype.Hash, "hset": valuetype.Hash,
	"hashmap": valuetype.Hash, "hashmaps": valuetype.Hash, "hashtable": valuetype.Hash, "hashtables": valuetype.Hash,
	"list": valuetype.List, "lists": valuetype.List,
	"set": valuetype.Set, "sets": valuetype.Set,
	"zset": valuetype.SortedSet, "zsets": valuetype.SortedSet, "sortedset": valuetype.SortedSet, "sortedsets": valuetype.SortedSet,
	"stream": valuetype.Stream, "streams": valuetype.Stream,
}

var (
	// moduleTypes are what TYPE answers for the keys of well-known modules, such as ReJSON-RL.
	moduleTypes = []string{
		"rejsonrl", "tsdbtype", "mbbloom", "mbbloomcf", "cmsktype", "topktype", "tdistype",
		"graphdata", "vectorset", "bloomfltr",
	}
	// informalTypes are what some tools call the keys of modules, and special uses of strings and
	// sorted sets. Files that have nothing to do with Redis use these words too.
	informalTypes = []string{"json", "timeseries", "bloom", "bitmap", "hyperloglog", "geo", "module", "none"}
)

// withoutPythonQuotes returns hash for b'hash', which is how Python prints bytes. It returns other words as they are.
func withoutPythonQuotes(word string) string {
	if rest, found := strings.CutPrefix(word, "b'"); found {
		return strings.TrimSuffix(rest, "'")
	}
	return word
}

// isRedisType reports whether a word may name a type of Redis, even one that the cluster lacks.
func isRedisType(word string) bool {
	name := plainName(withoutPythonQuotes(word))
	_, known := typesByName[name]
	return known || slices.Contains(moduleTypes, name) || slices.Contains(informalTypes, name)
}

// parseType returns the type that a word names. A row without one is a string.
func parseType(word string) (valuetype.Type, error) {
	kind, known := typesByName[plainName(word)]
	switch {
	case known:
		return kind, nil
	case withoutPythonQuotes(word) != word:
		return kind, fmt.Errorf("type is %s, as Python prints bytes, and keys and values may be printed so too: "+
			"write the file again with decode_responses=True, or remove each b'' around a text", bulk.Quote(word))
	case isRedisType(word):
		return kind, fmt.Errorf("type is %s, which the cluster does not have: remove the row, or change its type to string to store its text", bulk.Quote(word))
	default:
		return kind, fmt.Errorf("type is %s: use string, hash, list, set, zset or stream; to import only strings, name their column with --value-column, and add --type-column %s", bulk.Quote(word), NoTypeColumn)
	}
}
