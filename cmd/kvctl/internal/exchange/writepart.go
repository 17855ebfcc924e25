package exchange

import (
	"bytes"
	"strconv"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// collectionColumns take the place of the column value in CSV that has collections.
const collectionColumns = "type,field,content,score,id,state,offset,length"

// rowCells are the cells of a row that depend on its element.
type rowCells struct {
	key, field, content, score, id string
	// escaped is set if the users' text in them is percent-encoded.
	escaped bool
}

// cellsOf returns the cells of a string, or of an element. They are escaped if one of them needs that.
func cellsOf(r bulk.Record, e collection.Element) rowCells {
	needed := false
	safe := fillCells(r, e, func(text string) string {
		escaped, needs := escapeCell(text)
		needed = needed || needs
		return escaped
	})
	// A spreadsheet that expects another separator joins the key and the start of such a value. With a
	// decimal comma, the key -5 and the value "1+A1;" would become the formula -5,1+A1.
	if bytes.ContainsAny(r.Value, ";|\n") {
		key, needs := escapeText(r.Key)
		safe.key = key
		needed = needed || needs
	}
	if needed {
		safe.escaped = true
		return safe
	}
	return fillCells(r, e, func(text string) string { return text })
}

// fillCells passes all text of users through encode.
func fillCells(r bulk.Record, e collection.Element, encode func(string) string) rowCells {
	cells := rowCells{key: encode(r.Key)}
	switch {
	case r.Part == nil:
		cells.content = encode(string(r.Value))
	case e == nil: // an empty stream
	case r.Part.Type == valuetype.Hash:
		cells.field = encode(string(e[0]))
		cells.content = encode(string(e[1]))
	case r.Part.Type == valuetype.SortedSet:
		cells.content = encode(string(e[0]))
		cells.score = encode(string(e[1]))
	case r.Part.Type == valuetype.Stream:
		var words [][]byte
		for _, word := range e[1:] {
			words = append(words, []byte(encode(string(word))))
		}
		cells.id = string(e[0])
		cells.content = bulk.EncodeWords(words)
	default:
		cells.content = encode(string(e[0]))
	}
	return cells
}

// typedCells returns the [collectionColumns] of a string, or of the element with an index in its part.
func typedCells(p *bulk.Part, index int, c rowCells) []string {
	if p == nil {
		return []string{valuetype.String.String(), "", c.content, "", "", "", "", ""}
	}
	state := ""
	if index >= len(p.Elements)-1 {
		state = p.State
	}
	return []string{p.Type.String(), c.field, c.content, c.score, c.id, state, strconv.Itoa(p.Offset + index), strconv.Itoa(p.Length)}
}
