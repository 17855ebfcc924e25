package valuelog

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"
)

// A Batch returns what single reads return, also for repeated, overlapping and impossible locations.
func TestBatchAgreesWithSingleReads(t *testing.T) {
	l := mustOpen(t, Options{Dir: t.TempDir(), FileBytes: 1 << 20})
	w := l.NewWriter()
	random := rand.New(rand.NewPCG(1, 1))
	var all []Record
	for i := range 400 {
		key := fmt.Append(nil, i)
		at, err := w.Add(key, bytes.Repeat([]byte{byte(i)}, MinValue+random.IntN(1<<random.IntN(17))))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, Record{Key: key, At: at})
		if i%10 == 0 {
			all = append(all, Record{Key: key, At: Location{at.File, at.Offset ^ 1<<random.IntN(32), at.Length}})
			all = append(all, Record{Key: key, At: Location{at.File + 1, at.Offset, at.Length}})
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	b := l.NewBatch()
	rapid.Check(t, func(t *rapid.T) {
		records := rapid.SliceOfN(rapid.SampledFrom(all), 30, 300).Draw(t, "records")
		b.Reset()
		for _, r := range records {
			b.Add(r.At)
		}
		for i, r := range records {
			got, err := b.Value(i, r.Key)
			want, wantErr := l.Read(r.Key, r.At)
			if !bytes.Equal(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
				t.Fatalf("record %s at %v: %d bytes, %v; want %d, %v", r.Key, r.At, len(got), err, len(want), wantErr)
			}
		}
	})
}
