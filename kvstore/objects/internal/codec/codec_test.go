package codec

import (
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

type (
	tree struct {
		Name     string
		Children []*tree
	}
	base    struct{ ID string }
	Other   struct{ ID string }
	oneWay  struct{ N int }
	private struct{ n int } //nolint:unused // Check finds it
)

func (oneWay) MarshalText() ([]byte, error) { return nil, nil }

func TestTypesThatWouldLoseSomethingAreRefused(t *testing.T) {
	for want, err := range map[string]error{
		"private.n is not exported": Check[private](),
		".Jobs[].n is not exported": Check[struct{ Jobs map[string]*private }](),
		".mu is not exported":       Check[struct{ mu sync.Mutex }](),
		".Extra[] is an interface":  Check[struct{ Extra map[string]any }](),
		".Err is an interface":      Check[struct{ Err error }](),
		".F has the type func()":    Check[struct{ F func() }](),
		".C has the type chan int":  Check[struct{ C chan int }](),
		".Z has the type complex":   Check[struct{ Z complex128 }](),
		".P has the type **int":     Check[struct{ P **int }](),
		"but not decoded":           Check[[]oneWay](),
		".M does not survive":       Check[struct{ M map[base]int }](),
		".base.ID would be lost": Check[struct {
			base
			Other
			N int
		}](),
		".Other would be lost": Check[struct {
			*Other
			ID string
		}](),
		".Note would be lost": Check[struct {
			time.Time
			Note string
		}](),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

type everything struct {
	base
	At       time.Time
	Maybe    *time.Time
	Wait     time.Duration
	Addr     netip.Addr
	Big      *big.Int
	Raw      json.RawMessage
	Bytes    []byte
	Hash     [4]byte
	Set      map[int]struct{}
	Tree     tree
	Huge     uint64
	Quoted   int64   `json:"quoted,string"`
	Optional *string `json:",omitempty"`
	Cache    func()  `json:"-"`
}

func TestOrdinaryTypesSurvive(t *testing.T) {
	if err := errors.Join(Check[everything](), Check[struct{}](), Check[int](), Check[[]string](), Check[*tree](), Check[time.Time]()); err != nil {
		t.Fatal(err)
	}
	want := everything{
		base: base{"ü"}, At: time.Unix(1, 2).UTC(), Wait: time.Hour, Addr: netip.MustParseAddr("::1"), Big: big.NewInt(-5), Raw: []byte(`{"a":1}`),
		Bytes: []byte{0xff}, Set: map[int]struct{}{1: {}}, Tree: tree{"a", []*tree{}}, Huge: math.MaxUint64, Quoted: math.MinInt64, Optional: new(""),
	}
	data, err := Encode(&want)
	if got, err2 := Decode[everything](data); err != nil || err2 != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s became %+v: %v, %v", data, got, err, err2)
	}
	for _, err := range []error{second(Encode(new("\xff"))), second(Encode(new(math.NaN())))} {
		if err == nil {
			t.Error("a value that JSON cannot express was encoded")
		}
	}
}

func second(_ []byte, err error) error { return err }

type (
	job struct {
		Key   string
		Tries int
	}
	queue struct {
		Ready   []job
		Taken   map[string]job
		Current *job
	}
)

func edit[T any](t *testing.T, stored string, f func(*T)) (string, error) {
	t.Helper()
	d, err := Open[T]([]byte(stored))
	if err != nil {
		t.Fatal(err)
	}
	f(&d.Value)
	data, _, err := d.Save()
	return string(data), err
}

func TestUnknownFieldsStayWithTheirStructs(t *testing.T) {
	const a, b, c = `{"Key":"a","New":1,"Tries":0}`, `{"Key":"b","New":18446744073709551615,"Tries":0}`, `{"Key":"c","New":{"x":[3]},"Tries":0}`
	doc := func(current, ready, taken string) string {
		return `{"Current":` + current + `,"Paused":true,"Ready":[` + ready + `],"Taken":{` + taken + `}}`
	}
	tried := func(s string) string { return strings.Replace(s, `"Tries":0`, `"Tries":1`, 1) }
	stored := doc("null", a+","+b, `"t":`+c)
	for name, tc := range map[string]struct {
		stored string
		edit   func(*queue)
		want   string // or "" for an error
	}{
		"nothing":           {stored, func(*queue) {}, stored},
		"push":              {stored, func(q *queue) { q.Ready = append(q.Ready, job{Key: "d"}) }, doc("null", a+","+b+`,{"Key":"d","Tries":0}`, `"t":`+c)},
		"pop":               {stored, func(q *queue) { q.Ready = q.Ready[1:] }, doc("null", b, `"t":`+c)},
		"reverse":           {stored, func(q *queue) { slices.Reverse(q.Ready) }, doc("null", b+","+a, `"t":`+c)},
		"delete":            {stored, func(q *queue) { delete(q.Taken, "t") }, doc("null", a+","+b, "")},
		"change item":       {stored, func(q *queue) { q.Ready[1].Tries++ }, doc("null", a+","+tried(b), `"t":`+c)},
		"change entry":      {stored, func(q *queue) { q.Taken["t"] = job{"c", 1} }, doc("null", a+","+b, `"t":`+tried(c))},
		"move":              {stored, func(q *queue) { q.Taken["u"], q.Ready = q.Ready[0], q.Ready[1:] }, doc("null", b, `"t":`+c+`,"u":`+a)},
		"move over":         {doc(c, a, ""), func(q *queue) { q.Current, q.Ready = &q.Ready[0], nil }, doc(a, "", "")},
		"move and change":   {stored, func(q *queue) { q.Taken["u"], q.Ready = job{"a", 1}, q.Ready[1:] }, ""},
		"pop and change":    {stored, func(q *queue) { q.Ready = []job{{"b", 1}} }, ""},
		"swap or change":    {doc(a, "", `"t":`+c), func(q *queue) { *q.Current, q.Taken["t"] = q.Taken["t"], *q.Current }, ""},
		"pop one of twins":  {doc("null", a+`,{"Key":"a","New":2,"Tries":0}`, ""), func(q *queue) { q.Ready = q.Ready[1:] }, ""},
		"move over, change": {doc(c, a, ""), func(q *queue) { q.Current, q.Ready = &job{"a", 1}, nil }, ""},
		"swap and change":   {stored, func(q *queue) { q.Ready = []job{{"b", 1}, {"a", 1}} }, ""},
		"replace":           {doc("null", a, ""), func(q *queue) { q.Ready = []job{{"d", 0}} }, ""},
		"zero is no loss":   {doc("null", `{"Key":"a","New":0,"Tries":0}`, ""), func(q *queue) { q.Current, q.Ready = &job{"a", 1}, nil }, doc(`{"Key":"a","Tries":1}`, "", "")},
	} {
		got, err := edit(t, tc.stored, tc.edit)
		if got != tc.want || errors.Is(err, ErrUnknownField) != (tc.want == "") {
			t.Errorf("%s: got %s, %v\nwant %s", name, got, err, tc.want)
		}
	}
}

// The newer type derives New from Key, so it shows a field that was dropped or given to another job.
func TestOlderTypeNeverDropsOrMisplacesAField(t *testing.T) {
	type newJob struct {
		Key, New string
		Tries    int
	}
	type newQueue struct {
		Ready   []newJob
		Taken   map[string]newJob
		Current *newJob
	}
	refused := 0
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		start := newQueue{Taken: map[string]newJob{"t": {Key: "t", New: "t"}}}
		for i := range 1 + random.IntN(4) {
			start.Ready = append(start.Ready, newJob{Key: strconv.Itoa(i), New: strconv.Itoa(i)})
		}
		stored, _ := Encode(&start)
		got, err := edit(t, string(stored), func(q *queue) {
			switch i := random.IntN(len(q.Ready)); random.IntN(6) {
			case 0:
				q.Ready[i].Tries++
			case 2:
				for i := range q.Ready {
					q.Ready[i].Tries++
				}
			case 3:
				q.Ready[i], q.Taken["t"] = job{"t", 1}, job{q.Ready[i].Key, 1}
			case 1:
				q.Taken["t"] = job{"t", 1}
			}
			switch i := random.IntN(len(q.Ready)); random.IntN(5) {
			case 0:
				q.Taken["u"] = q.Ready[i]
				q.Ready = slices.Delete(q.Ready, i, i+1)
			case 1:
				q.Ready = slices.Insert(q.Ready, i, q.Taken["t"])
				delete(q.Taken, "t")
			case 2:
				random.Shuffle(len(q.Ready), func(i, k int) { q.Ready[i], q.Ready[k] = q.Ready[k], q.Ready[i] })
			case 3:
				q.Current, q.Ready = &q.Ready[0], q.Ready[1:]
			}
		})
		if errors.Is(err, ErrUnknownField) {
			refused++
			continue
		}
		q, err := Decode[newQueue]([]byte(got))
		jobs := append(q.Ready, q.Taken["t"], q.Taken["u"])
		if q.Current != nil {
			jobs = append(jobs, *q.Current)
		}
		if err != nil || slices.ContainsFunc(jobs, func(j newJob) bool { return j.New != j.Key }) {
			t.Fatalf("seed %d: %s became %s: %v", seed, stored, got, err)
		}
	}
	if refused == 0 || refused > 300 {
		t.Errorf("%d of 500 edits were refused", refused)
	}
}

func TestUnknownFieldsFollowAnID(t *testing.T) {
	type order struct {
		Kind string
		ID   int
		Item job
	}
	const one, two = `{"ID":1,"Item":{"Key":"x","New":1,"Tries":0},"Kind":"a","Paid":true}`, `{"ID":2,"Item":{"Key":"x","New":2,"Tries":0},"Kind":"a"}`
	got, err := edit(t, "["+one+","+two+"]", func(all *[]order) {
		*all = []order{{"new", 3, job{}}, (*all)[1], {"b", 1, job{"x", 1}}}
	})
	if want := `[{"ID":3,"Item":{"Key":"","Tries":0},"Kind":"new"},` + two + "," + strings.NewReplacer(`"a"`, `"b"`, ":0", ":1").Replace(one) + "]"; got != want {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
	if got, err := edit(t, "["+one+"]", func(all *[]order) { (*all)[0] = order{"a", 2, job{"x", 0}} }); !errors.Is(err, ErrUnknownField) {
		t.Errorf("another order has got %s", got)
	}
}

func TestFieldKeepsItsValueWithANewTag(t *testing.T) {
	type tagged struct {
		UserID int `json:"user_id"`
	}
	if got, err := edit(t, `{"UserId":700,"New":1}`, func(v *tagged) { v.UserID++ }); got != `{"New":1,"user_id":701}` {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestMapsAreReadyAndAbsenceIsNoChange(t *testing.T) {
	for _, stored := range [][]byte{nil, []byte(`{"Ready":[]}`)} {
		d, err := Open[queue](stored)
		if _, changed, _ := d.Save(); err != nil || changed || d.Value.Taken == nil {
			t.Errorf("%s: %+v, changed %v, %v", stored, d.Value, changed, err)
		}
	}
}

func TestWholeNamesAFieldThatWouldBeLost(t *testing.T) {
	for stored, lost := range map[string]bool{`[{"Key":"a"}]`: false, `[{"New":{"a":""}}]`: false, `[{"Key":"a","New":5}]`: true} {
		d, _ := Open[[]job]([]byte(stored))
		if err := d.Whole(); (err != nil && strings.Contains(err.Error(), `"New"`)) != lost {
			t.Errorf("%s: %v", stored, err)
		}
	}
}
