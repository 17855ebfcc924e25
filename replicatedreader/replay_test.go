package replicatedreader

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"
)

// journal lists the commands that it has executed, with their times.
type journal struct{ text string }

func (j *journal) Apply(c Command) ([]byte, error) {
	if string(c.Data) == "unknown" {
		return nil, ErrUnknownCommand
	}
	j.text += fmt.Sprintf("%s@%d ", c.Data, c.Time.UnixMilli())
	switch string(c.Data) {
	case "panic":
		panic("a bug")
	case "reject":
		return nil, errors.New("rejected after a change")
	default:
		return c.Data, nil
	}
}

func (j *journal) Restore(r io.Reader) error {
	text, err := io.ReadAll(r)
	j.text = string(text)
	return err
}

func appendPart(b []byte, part string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(part))), part...)
}

// bare returns an entry of version 1.
func bare(clock uint64, key, id, data string) []byte {
	b := binary.AppendUvarint([]byte{versionWithoutOutcome}, clock)
	return append(appendPart(appendPart(b, key), id), data...)
}

// decided returns an entry of version 2, at time 5.
func decided(v verdict, data, answer, state string) []byte {
	b := append(bare(5, "key", "", ""), byte(v))
	b[0] = versionWithOutcome
	b = binary.LittleEndian.AppendUint64(b, xxhash.Sum64(append(make([]byte, 8), answer...)))
	return append(appendPart(appendPart(b, ""), state), data...)
}

func TestEntriesHaveTheEffectThatTheyHadOnThePrimary(t *testing.T) {
	carried := strings.Repeat("s", statePrefixBytes) + "carried "
	for name, test := range map[string]struct {
		log  [][]byte
		want string
		err  error
	}{
		"time never goes back":     {log: [][]byte{bare(7, "k", "", "a"), nil, bare(3, "k", "", "b")}, want: "a@7 b@7 "},
		"a retry":                  {log: [][]byte{bare(1, "k", "id", "a"), bare(idempotencyMillis, "k", "id", "b")}, want: "a@1 "},
		"a retry after the expiry": {log: [][]byte{bare(0, "k", "id", "a"), bare(idempotencyMillis, "k", "id", "b")}, want: "a@0 b@600000 "},
		"an ID of another key":     {log: [][]byte{bare(1, "k", "id", "a"), bare(1, "other", "id", "b")}, want: "a@1 b@1 "},
		"a retry of a rejection":   {log: [][]byte{bare(1, "k", "id", "reject"), bare(1, "k", "id", "b")}, want: "reject@1 "},
		"a panic of 0.1.0":         {log: [][]byte{bare(1, "k", "", "panic"), bare(1, "k", "", "b")}, want: "panic@1 b@1 "},
		"an unknown command":       {log: [][]byte{bare(1, "k", "", "unknown")}, err: ErrUnknownCommand},

		"accepted":                 {log: [][]byte{decided(accepted, "a", "a", "")}, want: "a@5 "},
		"rejected and retried":     {log: [][]byte{decided(rejected, "", "", ""), decided(retried, "", "", ""), bare(1, "k", "", "a")}, want: "a@5 "},
		"rejected after a change":  {log: [][]byte{decided(rejectedUnchecked, "reject", "", "")}, want: "reject@5 "},
		"with the primary's state": {log: [][]byte{bare(1, "k", "", "a"), decided(accepted, "b", "other", carried)}, want: "carried "},
		"another answer":           {log: [][]byte{decided(accepted, "a", "other", "")}, err: errDiffers},
		"no longer accepted":       {log: [][]byte{decided(accepted, "reject", "", "")}, err: errDiffers},
		"no longer rejected":       {log: [][]byte{decided(rejectedUnchecked, "a", "", "")}, err: errDiffers},

		"an unknown version": {log: [][]byte{{3, 0, 0, 0}}, err: errEntry},
		"an unknown verdict": {log: [][]byte{decided(rejectedUnchecked+1, "a", "a", "")}, err: errEntry},
		"a short entry":      {log: [][]byte{bare(1, "key", "", "")[:4]}, err: errEntry},
	} {
		t.Run(name, func(t *testing.T) {
			create := func() *journal { return &journal{} }
			p := replay[*journal]{create: create, state: create(), expiries: map[request]uint64{}}
			var err error
			for _, data := range test.log {
				err = errors.Join(err, p.step(data))
			}
			if !errors.Is(err, test.err) || err == nil && p.state.text != test.want {
				t.Errorf("got %q, %v; want %q, %v", p.state.text, err, test.want, test.err)
			}
		})
	}
}
