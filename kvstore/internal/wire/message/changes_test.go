package message

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

var exampleLogs = []api.LogChanges{
	{Partition: 3, Reached: api.LogPosition{Epoch: 4, LSN: 5}, More: true, Changes: []api.Change{
		{Key: []byte("k"), Value: []byte("v"), Version: "1.2", TTL: 5, Database: 6},
		{Key: []byte("l"), Deleted: true, Piece: &api.Piece{Generation: 7, Number: 8}},
	}},
	{Partition: 9, Gone: true},
}

const exampleChanges = "\x00CH1\x02" + "\x03\x04\x05\x01\x00\x02" +
	"\x00\x01\x01k\x00\x05\x06\x00\x01v" + "\x01\x02\x01l\x00\x00\x00\x00\x07\x08\x00" + "\x09\x00\x00\x00\x01\x00"

func TestTheLayoutOfChangesNeverChanges(t *testing.T) {
	if got := EncodeChanges(exampleLogs); string(got) != exampleChanges {
		t.Errorf("got %q, want %q", got, exampleChanges)
	}
}

func drawChange(t *rapid.T) api.Change {
	item := drawItem(t)
	return api.Change{
		Deleted: rapid.Bool().Draw(t, "deleted"),
		Key:     item.Key, Value: item.Value, Type: item.Type, TTL: item.TTL, Database: item.Database, Piece: item.Piece,
	}
}

func drawLog(t *rapid.T) api.LogChanges {
	return api.LogChanges{
		Partition: rapid.IntRange(0, 1<<14).Draw(t, "partition"),
		Changes:   append([]api.Change(nil), rapid.SliceOf(rapid.Custom(drawChange)).Draw(t, "changes")...),
		Reached:   rapid.Make[api.LogPosition]().Draw(t, "reached"),
		More:      rapid.Bool().Draw(t, "more"),
		Gone:      rapid.Bool().Draw(t, "gone"),
	}
}

func TestChangesSurviveTheirEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.SliceOfN(rapid.Custom(drawLog), 1, 4).Draw(t, "logs")
		if got, err := DecodeChanges(EncodeChanges(want)); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %#v, %v, want %#v", got, err, want)
		}
	})
}

func TestMalformedChangesAreRejected(t *testing.T) {
	const hugeCount = "\xff\xff\xff\xff\xff\xff\xff\xff\x7f"
	bodies := []string{exampleChanges + "\x00", exampleChanges[4:], "\x00CH1" + hugeCount, "\x00CH1\x01\x00\x00\x00\x00\x00" + hugeCount, `{"logs":[]}`}
	for i := range len(exampleChanges) {
		bodies = append(bodies, exampleChanges[:i])
	}
	for _, body := range bodies {
		if logs, err := DecodeChanges([]byte(body)); err == nil {
			t.Errorf("%q was decoded as %v", body, logs)
		}
	}
}

func FuzzDecodeChanges(f *testing.F) {
	f.Add([]byte(exampleChanges))
	f.Fuzz(func(t *testing.T, body []byte) {
		logs, err := DecodeChanges(body)
		if err != nil {
			return
		}
		if again, err := DecodeChanges(EncodeChanges(logs)); err != nil || !reflect.DeepEqual(again, logs) {
			t.Errorf("got %#v, %v, want %#v", again, err, logs)
		}
	})
}
