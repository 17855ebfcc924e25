package codec

import (
	"reflect"
	"testing"
)

// The expected values are those of release 0.3.0.

func TestNamesMayBeInSingleQuotes(t *testing.T) {
	//nolint:staticcheck // release 0.3.0 accepts such names
	type size struct {
		Both []int `json:"'width,height',string"`
	}
	//nolint:staticcheck // as above
	type person struct {
		size
		First   string         `json:"'first name'"`
		Codes   []int          `json:"'codes',string"`
		Dash    int            `json:"'-'"`
		Blank   int            `json:"''"`
		Quotes  string         `json:"'it\\'s \"so\" \\\\',omitzero"`
		Smaller *size          `json:"'a,b'"`
		Absent  *size          `json:"'A,B'"`
		Rest    map[string]int `json:",unknown"`
	}
	if err := Check[person](); err != nil {
		t.Fatal(err)
	}
	const stored = `{"width,height":["1","2"],"first name":"Ann","codes":["7"],"-":3,"":4,"it's \"so\" \\":"<",` +
		`"a,b":{"width,height":["5"]},"A,B":null,"x,y":6}`
	want := person{size{[]int{1, 2}}, "Ann", []int{7}, 3, 4, "<", &size{[]int{5}}, nil, map[string]int{"x,y": 6}}
	if got, err := Decode[person]([]byte(stored)); !reflect.DeepEqual(got, want) || err != nil {
		t.Errorf("the value is read as %+v, %v, want %+v", got, err, want)
	}
	if got, err := Encode(&want); string(got) != stored {
		t.Errorf("the value is stored as %s, %v, want %s", got, err, stored)
	}
	if got, err := Decode[size]([]byte(`{"Width,Height":["8"]}`)); !reflect.DeepEqual(got.Both, []int{8}) {
		t.Errorf("a name in another case is read as %+v, %v", got, err)
	}
}

func TestAStoredNameGoesToTheFirstOfSeveralSimilarFields(t *testing.T) {
	type account struct {
		Name   string
		UserID int
		Legacy int `json:"user_id"`
	}
	document, err := Open[[]account]([]byte(`[{"Name":"Ann","userId":7},{"user_id":8}]`))
	if err != nil {
		t.Fatal(err)
	}
	want := []account{{Name: "Ann", UserID: 7}, {Legacy: 8}}
	if !reflect.DeepEqual(document.Value, want) || document.Unread.Err() != nil {
		t.Errorf("the value is read as %+v, %v, want %+v", document.Value, document.Unread.Err(), want)
	}
	if _, err := Decode[account]([]byte(`{"userId":7,"Name":8}`)); err == nil {
		t.Error("a number was read into a string")
	}
}
