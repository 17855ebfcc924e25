package datatype

import (
	"math"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands of sorted sets, except those on ranges (ranges.go), and unions,
// intersections and differences (algebra.go).

type scored = collection.Scored

func openSortedSet(tx *command.Tx, key []byte) (collection.SortedSet, error) {
	c, err := tx.Open(key, valuetype.SortedSet)
	return collection.SortedSet{Collection: c}, err
}

func scoreReply(score float64) reply {
	return reply{Kind: message.Double, Bytes: arg.FormatDouble(score)}
}

func scoreOrNil(score float64, found bool) reply {
	if !found {
		return reply{}
	}
	return scoreReply(score)
}

// scoredReply returns a list of members, or pairs with their scores.
func scoredReply(tx *command.Tx, elements []scored, withScores bool) reply {
	r := reply{Kind: message.Array, Items: tx.Items(len(elements) * itemsPerElement(withScores))[:0]}
	if withScores {
		r.Kind = message.Pairs
	}
	var texts numberTexts
	for _, element := range elements {
		r.Items = append(r.Items, message.Value(element.Member))
		if withScores {
			text := texts.keep(arg.AppendDouble(texts.room(), element.Score))
			r.Items = append(r.Items, reply{Kind: message.Double, Bytes: text})
		}
	}
	return r
}

func sortByScore(elements []scored) { slices.SortFunc(elements, scored.Compare) }

func memberBytes(element scored) int { return len(element.Member) }

// storedScore returns the score that a sorted set keeps. It turns -0 into 0, as Redis does in a small one.
func storedScore(score float64) float64 {
	if score == 0 {
		return 0
	}
	return score
}

// storeScored replaces the value of a key with a sorted set, and replies with its length.
func storeScored(tx *command.Tx, key []byte, elements []scored) reply {
	for i := range elements {
		elements[i].Score = storedScore(elements[i].Score)
	}
	z := collection.SortedSet{Collection: tx.NewCollection(valuetype.SortedSet)}
	z.PutAll(elements)
	tx.Replace(key, z.Collection)
	return message.Number(len(elements))
}

// addOptions are those of ZADD.
type addOptions struct{ nx, xx, gt, lt, ch, incr bool }

// set sets the option that a word names, and reports whether there is one.
func (o *addOptions) set(word []byte) bool {
	switch {
	case arg.Is(word, "NX"):
		o.nx = true
	case arg.Is(word, "XX"):
		o.xx = true
	case arg.Is(word, "GT"):
		o.gt = true
	case arg.Is(word, "LT"):
		o.lt = true
	case arg.Is(word, "CH"):
		o.ch = true
	case arg.Is(word, "INCR"):
		o.incr = true
	default:
		return false
	}
	return true
}

// parse parses [option ...] score member [score member ...].
func (o *addOptions) parse(a args) ([]scored, error) {
	for len(a) > 0 && o.set(a[0]) {
		a = a[1:]
	}
	switch {
	case len(a) == 0, len(a)%2 != 0:
		return nil, arg.ErrSyntax
	case o.nx && o.xx:
		return nil, arg.Refuse("XX and NX options at the same time are not compatible")
	case o.nx && (o.gt || o.lt), o.gt && o.lt:
		return nil, arg.Refuse("GT, LT, and/or NX options at the same time are not compatible")
	case o.incr && len(a) > 2:
		return nil, arg.Refuse("INCR option supports a single increment-element pair")
	}
	elements := make([]scored, 0, len(a)/2)
	for pair := range slices.Chunk(a, 2) {
		score, err := arg.Double(pair[0])
		if err != nil {
			return nil, err
		}
		elements = append(elements, scored{Member: pair[1], Score: score})
	}
	return elements, nil
}

// allow reports whether the options NX, XX, GT and LT let ZADD give a member a score. found says
// whether the set has the member, and old is its score then.
func (o *addOptions) allow(score, old float64, found bool) bool {
	switch {
	case !found:
		return !o.xx
	case o.nx, o.gt && score <= old, o.lt && score >= old:
		return false
	default:
		return true
	}
}

// ZAdd implements ZADD key [NX|XX] [GT|LT] [CH] [INCR] score member [score member ...].
func ZAdd(tx *command.Tx, a args) (reply, error) { return addScored(tx, a, addOptions{}) }

// ZIncrBy implements ZINCRBY key increment member.
func ZIncrBy(tx *command.Tx, a args) (reply, error) { return addScored(tx, a, addOptions{incr: true}) }

func addScored(tx *command.Tx, a args, o addOptions) (reply, error) {
	elements, err := o.parse(a[2:])
	if err != nil {
		return reply{}, err
	}
	z, err := openSortedSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	count := 0
	var sum reply
	for i := range z.InNameOrder(len(elements), func(i int) []byte { return elements[i].Member }) {
		element := elements[i]
		score := element.Score
		old, found := z.Score(element.Member)
		if o.incr && found {
			score += old
		}
		if !o.allow(score, old, found) {
			continue
		}
		if math.IsNaN(score) {
			return reply{}, arg.Refuse("resulting score is not a number (NaN)")
		}
		z.Put(element.Member, storedScore(score))
		if !found || o.ch && score != old {
			count++
		}
		if o.incr {
			sum = scoreReply(score)
		}
	}
	tx.Save(a[1], z.Collection)
	if o.incr {
		return sum, nil
	}
	return message.Number(count), nil
}

// ZRem implements ZREM key member [member ...].
func ZRem(tx *command.Tx, a args) (reply, error) {
	z, err := openSortedSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	removed := countIf(z.Collection, a[2:], z.Remove)
	tx.Save(a[1], z.Collection)
	return removed, nil
}

// ZScore implements ZSCORE key member.
func ZScore(tx *command.Tx, a args) (reply, error) {
	z, err := openSortedSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	return scoreOrNil(z.Score(a[2])), nil
}

// ZMScore implements ZMSCORE key member [member ...].
func ZMScore(tx *command.Tx, a args) (reply, error) {
	z, err := openSortedSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	members := a[2:]
	scores := tx.Items(len(members))
	for i := range inOrder(z.Collection, members) {
		scores[i] = scoreOrNil(z.Score(members[i]))
	}
	return message.List(scores...), nil
}

// ZRank implements ZRANK and ZREVRANK key member [WITHSCORE], which count from an end.
func ZRank(start End) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		withScore := len(a) == 4
		if len(a) > 4 {
			return reply{}, arg.ErrArity(nameOf(a))
		}
		if withScore && !arg.Is(a[3], "WITHSCORE") {
			return reply{}, arg.ErrSyntax
		}
		z, err := openSortedSet(tx, a[1])
		if err != nil {
			return reply{}, err
		}
		rank, found := z.Rank(a[2])
		if !found && withScore {
			return nilArray, nil
		}
		if !found {
			return reply{}, nil
		}
		if start == Back {
			rank = z.Len() - 1 - rank
		}
		if withScore {
			score, _ := z.Score(a[2])
			return message.List(message.Number(rank), scoreReply(score)), nil
		}
		return message.Number(rank), nil
	}
}

// popScored removes up to count elements from one end of a key's sorted set, and returns them.
// itemsEach is the number of items that each will take in the reply. If the reply would be too
// long, popScored removes nothing and returns an error.
func popScored(tx *command.Tx, key []byte, z collection.SortedSet, end End, count, itemsEach int) ([]scored, error) {
	from, to := end.span(count, z.Len())
	elements, err := gather(tx, z.Range(from, to, end == Back), to-from, itemsEach, memberBytes)
	if err != nil {
		return nil, err
	}
	z.RemoveRanks(from, to)
	tx.Save(key, z.Collection)
	return elements, nil
}

// popScoredPairs is like popScored, and returns a list of the member and the score for each element.
func popScoredPairs(tx *command.Tx, key []byte, c *collection.Collection, end End, count int) ([]reply, error) {
	elements, err := popScored(tx, key, collection.SortedSet{Collection: c}, end, count, 3)
	pairs := make([]reply, len(elements))
	for i, element := range elements {
		pairs[i] = message.List(message.Value(element.Member), scoreReply(element.Score))
	}
	return pairs, err
}

// ZPop implements ZPOPMIN and ZPOPMAX key [count].
func ZPop(end End) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		count, err := optionalCount(a)
		if err != nil {
			return reply{}, err
		}
		z, err := openSortedSet(tx, a[1])
		if err != nil {
			return reply{}, err
		}
		elements, err := popScored(tx, a[1], z, end, count, 2)
		r := scoredReply(tx, elements, true)
		if len(a) == 2 {
			// Without a count, the reply is a flat list of the member and its score, also in RESP3.
			r.Kind = message.Array
		}
		return r, err
	}
}

// ZRandMember implements ZRANDMEMBER key [count [WITHSCORES]].
func ZRandMember(tx *command.Tx, a args) (reply, error) {
	if len(a) == 2 {
		z, err := openSortedSet(tx, a[1])
		if err != nil || z.Len() == 0 {
			return reply{}, err
		}
		return message.Value(z.At(tx.Random(z.Len())).Member), nil
	}
	wanted, err := parseSample(a[2:], "WITHSCORES")
	if err != nil {
		return reply{}, err
	}
	z, err := openSortedSet(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	elements, err := draw(tx, wanted, z.Collection, func(rank, count int) (scored, int) {
		element := z.At(rank)
		element.Member = unshared(element.Member, count)
		return element, len(element.Member)
	})
	return scoredReply(tx, elements, wanted.withValues), err
}

// scannedScore returns the text of a score in the reply of ZSCAN. It follows what Redis does for a
// small sorted set: whole numbers up to 2^62 are written in full, where ZSCORE would print 1e+18.
func scannedScore(score float64) []byte {
	if score == math.Trunc(score) && math.Abs(score) <= 1<<62 {
		return strconv.AppendInt(nil, int64(score), 10)
	}
	return arg.FormatDouble(score)
}

// ZScan implements ZSCAN. Its scores are strings, also in RESP3.
var ZScan = scanner[scored]{
	kind: valuetype.SortedSet,
	batch: func(c *collection.Collection, cursor uint64, count int) ([]scored, uint64) {
		return collection.SortedSet{Collection: c}.Scan(cursor, count)
	},
	sort: sortByScore,
	appendItems: func(dst []reply, element scored) []reply {
		return append(dst, message.Value(element.Member), message.Value(scannedScore(element.Score)))
	},
}.scan
