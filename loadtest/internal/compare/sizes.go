package compare

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// smallElements is the size of the collection with which a large one is compared.
const smallElements = 1000

// sized is one of two collections that differ only in their size.
type sized struct {
	key      string
	elements int
}

// sizeRow has the times of one command, in nanoseconds, on the small and on the large collection.
type sizeRow struct {
	title string
	times [2][]float64
}

// sizeTrial times single commands on two collections of one type, in turns.
type sizeTrial struct {
	collectionType
	conn   *conn
	both   [2]sized
	values valueBuffer
	result *Result
	// added counts the new elements, and so gives each its own number.
	added int
}

// measureSizes compares commands on a small and a large collection of each type. Each round
// fills them again, because it ends with their deletion.
func (c *comparison) measureSizes(ctx context.Context) error {
	for round := range c.Rounds {
		for _, t := range collectionTypes {
			began := time.Now()
			if err := c.measureSizesOf(ctx, t); err != nil {
				return errors.Join(fmt.Errorf("sizes, %s: %w", t.add, err), context.Cause(ctx))
			}
			fmt.Fprintf(c.Progress, "round %d of %d  sizes, %s: %.1f s\n", round+1, c.Rounds, t.add, time.Since(began).Seconds())
		}
	}
	return nil
}

func (c *comparison) measureSizesOf(ctx context.Context, t collectionType) error {
	ctx, disconnect := context.WithTimeout(ctx, answerWithin+4*c.Duration+time.Duration(c.Elements)*fillPerKey)
	defer disconnect()
	trial := &sizeTrial{
		collectionType: t,
		both:           [2]sized{{"{sizes}:small", smallElements}, {"{sizes}:large", c.Elements}},
		values:         c.keys.newValueBuffer(),
		result:         c.result,
	}
	var err error
	if trial.conn, err = c.servers[queueStore].dialPrimary(ctx, trial.both[0].key); err != nil {
		return err
	}
	for _, s := range trial.both {
		if err := t.fill(trial.conn, s.key, s.elements, trial.values); err != nil {
			return err
		}
	}
	if err := c.storeBacklogs(ctx); err != nil {
		return err
	}
	if err := c.settle(ctx); err != nil {
		return err
	}
	if err := trial.repeat(c.Duration, trial.timeLookUp); err != nil {
		return err
	}
	if err := trial.repeat(c.Duration, trial.timeAddAndRemove); err != nil {
		return err
	}
	return trial.repeat(0, func(side int) error { return trial.time("DEL after "+t.add, side, "DEL", trial.both[side].key) })
}

// repeat lets both collections take turns for d, and at least once.
func (t *sizeTrial) repeat(d time.Duration, step func(side int) error) error {
	for began := time.Now(); ; {
		for side := range t.both {
			if err := step(side); err != nil {
				return err
			}
		}
		if time.Since(began) >= d {
			return nil
		}
	}
}

// timeLookUp reads a random element.
func (t *sizeTrial) timeLookUp(side int) error {
	s := t.both[side]
	index := rand.IntN(s.elements)
	if t.collectionType == listType {
		return t.time(t.lookUp, side, t.lookUp, s.key, strconv.Itoa(index))
	}
	return t.time(t.lookUp, side, t.lookUp, s.key, memberName((index+1)*numberGap))
}

// timeAddAndRemove adds an element at a random place, and removes one.
func (t *sizeTrial) timeAddAndRemove(side int) error {
	s := t.both[side]
	t.added++
	number := rand.IntN(s.elements)*numberGap + t.added
	if err := t.time(t.add, side, t.appendElement([]string{t.add, s.key}, number, t.values)...); err != nil {
		return err
	}
	if t.collectionType == hashType {
		return t.time(t.remove, side, t.remove, s.key, memberName(number))
	}
	return t.time(t.remove, side, t.remove, s.key)
}

// time records the time of a command in the row with a title. The command must find an element.
func (t *sizeTrial) time(title string, side int, words ...string) error {
	began := time.Now()
	reply, err := t.conn.do(words...)
	took := time.Since(began)
	if err != nil {
		return err
	}
	if reply == nil || string(reply) == "0" {
		return fmt.Errorf("%s %s has no effect, or finds nothing", words[0], words[1])
	}
	if words[0] == sortedSetType.remove {
		_, memberErr := t.conn.reply()
		_, scoreErr := t.conn.reply()
		err = errors.Join(memberErr, scoreErr)
	}
	row := t.result.sizeRow(title)
	row.times[side] = append(row.times[side], float64(took))
	return err
}

// sizeRow returns the row with a title, which it adds if necessary.
func (r *Result) sizeRow(title string) *sizeRow {
	i := slices.IndexFunc(r.sizes, func(row *sizeRow) bool { return row.title == title })
	if i < 0 {
		i = len(r.sizes)
		r.sizes = append(r.sizes, &sizeRow{title: title})
	}
	return r.sizes[i]
}

// writeSizes writes a table with the median times on both collections.
func (r *Result) writeSizes(b *strings.Builder) {
	table := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, printer.Sprintf("\nmedian time with\t%d elements\t%d elements\tratio\tsamples\n", smallElements, r.options.Elements))
	for _, row := range r.sizes {
		small := timing.Median(row.times[0])
		large := timing.Median(row.times[1])
		fmt.Fprintf(table, "%s\t%v\t%v\t%s\t%d\n", row.title,
			timing.Round(time.Duration(small)), timing.Round(time.Duration(large)), format("%.2f", large/small), len(row.times[1]))
	}
	_ = table.Flush() // writing to memory cannot fail
}
