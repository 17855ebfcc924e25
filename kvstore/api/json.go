package api

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
	"unicode/utf8"
)

// In JSON, keys and values that are text are plain strings. Other bytes are base64
// in a separate field: "key_base64" replaces "key", and so on. This file converts
// between these fields and the types of this package.

// Text returns b as text if it can be a plain JSON string, and otherwise as other,
// for the base64 field. The second of the two is nil. Control characters except
// tabs and line breaks do not count as text, because JSON escapes each with six
// bytes.
func Text(b []byte) (text *string, other []byte) {
	control := func(c byte) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' }
	if !utf8.Valid(b) || slices.ContainsFunc(b, control) {
		return nil, b
	}
	s := string(b)
	return &s, nil
}

// bytesOf returns the content of whichever of the two fields is set, or nil if
// neither is.
func bytesOf(text *string, other []byte) []byte {
	if text == nil {
		return other
	}
	return []byte(*text)
}

// Marshal returns v in JSON. Unlike [json.Marshal] it does not escape <, > and &,
// which would take six times the space. It also skips the second pass that
// json.Marshal makes over the result of MarshalJSON, which takes longer than the
// first.
func Marshal(v any) ([]byte, error) {
	if m, ok := v.(json.Marshaler); ok {
		return m.MarshalJSON()
	}
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// commandJSON is a [Command] in JSON. Its own fields hide those of Command.
type commandJSON struct {
	Command
	Delta       *int64  `json:"delta,omitempty"`
	Key         *string `json:"key,omitempty"`
	KeyBase64   []byte  `json:"key_base64,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
}

func (c Command) toJSON() commandJSON {
	j := commandJSON{Command: c}
	j.Key, j.KeyBase64 = Text(c.Key)
	if c.Op.TakesValue() || len(c.Value) > 0 {
		j.Value, j.ValueBase64 = Text(c.Value)
	}
	if c.Op == OpIncrement || c.Delta != 0 {
		j.Delta = &c.Delta
	}
	return j
}

func (j commandJSON) command() (Command, *Error) {
	c := j.Command
	c.Key, c.Value = bytesOf(j.Key, j.KeyBase64), bytesOf(j.Value, j.ValueBase64)
	switch {
	case j.Key != nil && j.KeyBase64 != nil:
		return c, Errorf(CodeBadRequest, "key and key_base64: use only one of them")
	case j.Value != nil && j.ValueBase64 != nil:
		return c, Errorf(CodeBadRequest, "value and value_base64: use only one of them")
	case c.Key == nil:
		return c, Errorf(CodeBadRequest, "key is missing: use key, or key_base64 for binary data")
	case c.Value == nil && c.Op.TakesValue():
		return c, Errorf(CodeBadRequest, "value is missing: use value, or value_base64 for binary data")
	}
	if j.Delta != nil {
		c.Delta = *j.Delta
	} else if c.Op == OpIncrement {
		c.Delta = 1
	}
	return c, nil
}

type batchJSON struct {
	ID       *RequestID    `json:"id,omitempty"`
	Commands []commandJSON `json:"commands"`
}

// MarshalJSON implements [json.Marshaler].
func (b Batch) MarshalJSON() ([]byte, error) {
	empty, err := Marshal(batchJSON{b.ID, []commandJSON{}})
	if err != nil {
		return nil, err
	}
	valueBytes := 0
	for i := range b.Commands {
		valueBytes += len(b.Commands[i].Key) + len(b.Commands[i].Value)
	}
	return fillList(empty, b.Commands, Command.toJSON, valueBytes)
}

// UnmarshalJSON implements [json.Unmarshaler], with the rules of [Unmarshal].
func (b *Batch) UnmarshalJSON(body []byte) error {
	var j batchJSON
	if err := Unmarshal(body, &j); err != nil {
		return err
	}
	*b = Batch{j.ID, make([]Command, len(j.Commands))}
	for i := range j.Commands {
		var err *Error
		if b.Commands[i], err = j.Commands[i].command(); err != nil {
			return err.With("command", strconv.Itoa(i))
		}
	}
	return nil
}

type keysJSON struct {
	Keys       []string `json:"keys,omitempty"`
	KeysBase64 [][]byte `json:"keys_base64,omitempty"`
}

// MarshalJSON implements [json.Marshaler].
func (k Keys) MarshalJSON() ([]byte, error) {
	texts := make([]string, len(k.Keys))
	for i, key := range k.Keys {
		text, _ := Text(key)
		if text == nil {
			return Marshal(keysJSON{KeysBase64: k.Keys})
		}
		texts[i] = *text
	}
	return Marshal(keysJSON{Keys: texts})
}

// UnmarshalJSON implements [json.Unmarshaler], with the rules of [Unmarshal].
func (k *Keys) UnmarshalJSON(body []byte) error {
	var j keysJSON
	if err := Unmarshal(body, &j); err != nil {
		return err
	}
	if (j.Keys == nil) == (j.KeysBase64 == nil) {
		return Errorf(CodeBadRequest, "keys: use either keys or, if any key is binary, keys_base64 for all of them")
	}
	k.Keys = j.KeysBase64
	for _, key := range j.Keys {
		k.Keys = append(k.Keys, []byte(key))
	}
	return nil
}

type plainResult Result

// resultJSON is a [Result] in JSON. Its own fields hide those of Result.
type resultJSON struct {
	plainResult
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
}

func (r Result) toJSON() resultJSON {
	j := resultJSON{plainResult: plainResult(r)}
	if len(r.Value) > 0 {
		j.Value, j.ValueBase64 = Text(r.Value)
	}
	return j
}

// MarshalJSON implements [json.Marshaler].
func (r Result) MarshalJSON() ([]byte, error) { return Marshal(r.toJSON()) }

// UnmarshalJSON implements [json.Unmarshaler].
func (r *Result) UnmarshalJSON(b []byte) error {
	var j resultJSON
	err := json.Unmarshal(b, &j)
	*r = Result(j.plainResult)
	r.Value = bytesOf(j.Value, j.ValueBase64)
	return err
}

// MarshalJSON implements [json.Marshaler].
func (a BatchAnswer) MarshalJSON() ([]byte, error) {
	valueBytes := 0
	for _, r := range a.Results {
		valueBytes += len(r.Value)
	}
	return fillList([]byte(`{"results":[]}`), a.Results, Result.toJSON, valueBytes)
}

// fillList returns a JSON object with items in its last field, which is an empty list. It encodes one item
// at a time into a buffer of about the final size. Encoding them all at once would hold four copies of each value.
func fillList[T, J any](object []byte, items []T, toJSON func(T) J, valueBytes int) ([]byte, error) {
	const (
		otherFields = 68
		end         = "]}"
	)
	size := len(object) + len(items)*otherFields + base64.StdEncoding.EncodedLen(valueBytes)
	b := bytes.NewBuffer(make([]byte, 0, size))
	encoder := json.NewEncoder(b)
	encoder.SetEscapeHTML(false)

	b.Write(bytes.TrimSuffix(object, []byte(end)))
	for i, item := range items {
		if i > 0 {
			b.WriteByte(',')
		}
		if err := encoder.Encode(toJSON(item)); err != nil {
			return nil, err
		}
		b.Truncate(b.Len() - len("\n"))
	}
	b.WriteString(end)
	return b.Bytes(), nil
}

type plainScanItem ScanItem

// scanItemJSON is a [ScanItem] in JSON. Its own fields hide those of ScanItem.
type scanItemJSON struct {
	Key         *string `json:"key,omitempty"`
	KeyBase64   []byte  `json:"key_base64,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
	plainScanItem
}

func (i ScanItem) toJSON() scanItemJSON {
	j := scanItemJSON{plainScanItem: plainScanItem(i)}
	j.Key, j.KeyBase64 = Text(i.Key)
	if i.Value != nil {
		j.Value, j.ValueBase64 = Text(i.Value)
	}
	return j
}

// MarshalJSON implements [json.Marshaler].
func (i ScanItem) MarshalJSON() ([]byte, error) { return Marshal(i.toJSON()) }

type plainScanAnswer ScanAnswer

// scanAnswerJSON is a [ScanAnswer] in JSON. Its own field hides that of ScanAnswer.
type scanAnswerJSON struct {
	Items []scanItemJSON `json:"items"`
	plainScanAnswer
}

// MarshalJSON implements [json.Marshaler].
func (a ScanAnswer) MarshalJSON() ([]byte, error) {
	j := scanAnswerJSON{make([]scanItemJSON, len(a.Items)), plainScanAnswer(a)}
	for i, item := range a.Items {
		j.Items[i] = item.toJSON()
	}
	return Marshal(j)
}

// UnmarshalJSON implements [json.Unmarshaler].
func (a *ScanAnswer) UnmarshalJSON(b []byte) error {
	var j scanAnswerJSON
	err := json.Unmarshal(b, &j)
	*a = ScanAnswer(j.plainScanAnswer)
	a.Items = make([]ScanItem, len(j.Items))
	for i, item := range j.Items {
		a.Items[i] = ScanItem(item.plainScanItem)
		a.Items[i].Key, a.Items[i].Value = bytesOf(item.Key, item.KeyBase64), bytesOf(item.Value, item.ValueBase64)
	}
	return err
}
