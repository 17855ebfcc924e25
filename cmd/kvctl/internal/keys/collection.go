package keys

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// collectionFormat is a way to print a collection while its pages arrive.
type collectionFormat struct {
	begin   func(key string, first api.ElementPage) []byte
	element func(w io.Writer, kind string, e api.Element) []byte
	// between separates the elements, and end follows the last.
	between, end string
}

var (
	collectionAsText = collectionFormat{begin: collectionTitle, element: elementLine}
	collectionAsJSON = collectionFormat{begin: openCollectionJSON, element: elementJSON, between: ",", end: "]}\n"}
)

// printCollection prints the type and the elements of a key. The timeout limits each page.
func (k *kvctl) printCollection(ctx context.Context, key string, format collectionFormat) error {
	c, err := k.NewClient(k.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()

	var firstVersion, separator string
	changed := false
	for page, err := range c.ElementPages(ctx, key, api.MaxElements) {
		if err != nil {
			return err
		}
		var out bytes.Buffer
		if firstVersion == "" {
			firstVersion = page.Version
			out.Write(format.begin(key, page))
		}
		changed = changed || page.Version != firstVersion
		for _, element := range page.Elements {
			out.WriteString(separator)
			out.Write(format.element(k.Stdout, page.Type, element))
			separator = format.between
		}
		if _, err := out.WriteTo(k.Stdout); err != nil {
			return err
		}
	}
	if _, err := fmt.Fprint(k.Stdout, format.end); err != nil {
		return err
	}
	if changed {
		return errors.New("the collection changed during the read, so elements may be missing or repeated: rerun the command, or read it atomically with kvctl run, as in kvctl run HGETALL KEY")
	}
	return nil
}

func collectionTitle(_ string, first api.ElementPage) []byte {
	return fmt.Appendf(nil, "(%s, %s)\n", first.Type, session.CountOf(int(first.Length), "element"))
}

func elementLine(w io.Writer, kind string, e api.Element) []byte {
	return []byte(strings.Join(elementColumns(w, kind, e), "\t") + "\n")
}

// elementColumns returns the parts that an element of a collection of some kind has, for w.
func elementColumns(w io.Writer, kind string, e api.Element) (columns []string) {
	if e.ID != "" {
		columns = append(columns, e.ID)
	}
	if e.Field != nil {
		columns = append(columns, session.PrintableName(w, column(string(e.Field))))
	}
	if e.Value != nil {
		value := column(string(e.Value))
		if kind == api.TypeSet || kind == api.TypeSortedSet {
			value = session.PrintableName(w, value)
		}
		columns = append(columns, value)
	}
	if e.Score != nil {
		columns = append(columns, kvwire.FormatScore(*e.Score))
	}
	for _, field := range e.Fields {
		columns = append(columns, elementColumns(w, kind, field)...)
	}
	return columns
}

// openCollectionJSON returns the beginning of an [entry] whose last field has the elements.
func openCollectionJSON(key string, first api.ElementPage) []byte {
	e := entry{Found: true, Type: first.Type, Version: first.Version, TTL: first.TTL}
	e.Key, e.KeyBase64 = api.Text([]byte(key))
	object, _ := api.Marshal(e) // plain data can always be encoded
	return fmt.Appendf(bytes.TrimSuffix(object, []byte("}")), `,"length":%d,"elements":[`, first.Length)
}

func elementJSON(_ io.Writer, _ string, e api.Element) []byte {
	object, _ := api.Marshal(e) // plain data can always be encoded
	return object
}
