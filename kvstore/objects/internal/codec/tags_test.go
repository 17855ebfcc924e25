package codec

import (
	"reflect"
	"testing"
	"time"
)

//nolint:staticcheck // release 0.3.0 accepts the option string on any type
type (
	address struct {
		City  string
		Codes []int `json:"codes,string"`
	}
	audited struct {
		By     string
		Sealed bool `json:",string"`
	}
	measure struct{ Width, Height int }

	// tagged has the options that the JSON library has changed since release 0.3.0.
	tagged struct {
		audited
		Home     address           `json:",inline"`
		Size     *measure          `json:",inline"`
		Labels   map[string]string `json:",unknown"`
		Others   map[string]address
		Children []tagged      `json:"children,omitempty"`
		Limits   measure       `json:"limits,string"`
		Name     string        `json:"name,omitzero,string"`
		Count    *int          `json:"count,string"`
		Born     time.Time     `json:"born,string"`
		Seen     time.Time     `json:"seen,string,format:unix"`
		Wait     time.Duration `json:"wait,format:units"`
		Hash     []byte        `json:"hash,format:hex"`
		Cache    func()        `json:"-"`
	}
)

// storedByRelease is what release 0.3.0 stores for the value in the test.
const storedByRelease = `{"By":"import","Sealed":true,"City":"Oslo","codes":["1","2"],"Width":3,"Height":4,"Others":{"work":{"City":"Rome","codes":["5"]}},` +
	`"children":[{"By":"","Sealed":false,"City":"Bergen","codes":[],"Others":{},"limits":{"Width":"0","Height":"0"},"count":null,"born":"1970-01-02T00:00:00Z","seen":"86400","wait":"0s","hash":""}],` +
	`"limits":{"Width":"6","Height":"7"},"name":"8","count":"9","born":"1970-01-02T00:00:00Z","seen":"86400","wait":"1m0s","hash":"ab","color":"red"}`

func TestTagsKeepTheirMeaning(t *testing.T) {
	if err := Check[tagged](); err != nil {
		t.Fatal(err)
	}
	day := time.Unix(86400, 0).UTC()
	child := tagged{Home: address{"Bergen", []int{}}, Others: map[string]address{}, Born: day, Seen: day, Hash: []byte{}}
	want := tagged{
		audited:  audited{By: "import", Sealed: true},
		Home:     address{"Oslo", []int{1, 2}},
		Size:     &measure{3, 4},
		Labels:   map[string]string{"color": "red"},
		Others:   map[string]address{"work": {"Rome", []int{5}}},
		Children: []tagged{child},
		Limits:   measure{6, 7},
		Name:     "8",
		Count:    new(9),
		Born:     day,
		Seen:     day,
		Wait:     time.Minute,
		Hash:     []byte{0xab},
	}
	if got, err := Encode(&want); string(got) != storedByRelease {
		t.Errorf("the value is stored as\n%s, %v, want\n%s", got, err, storedByRelease)
	}
	document, err := Open[tagged]([]byte(storedByRelease))
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(document.Value, want) || document.Unread.Err() != nil {
		t.Errorf("the value is read as\n%+v, %v, want\n%+v", document.Value, document.Unread.Err(), want)
	}
}
