package api

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/go-json-experiment/json/jsontext"
)

// The limits of [Commands]. Like [MaxLargeBatchBytes], they are lower on some nodes.
const (
	// MaxLargeCommandItems limits the commands and their arguments together, and the items of their replies.
	MaxLargeCommandItems = 1 << 20
	// MaxLargeCommandBytes limits the total size of the arguments, and MaxLargeReplyBytes that of the replies.
	MaxLargeCommandBytes = 72 << 20
	MaxLargeReplyBytes   = 160 << 20
	// MaxLargeCommandJSON and MaxLargeReplyJSON are the same limits for the JSON encoding.
	MaxLargeCommandJSON = 2*MaxLargeCommandBytes + 32*MaxLargeCommandItems
	MaxLargeReplyJSON   = 2*MaxLargeReplyBytes + 32*MaxLargeCommandItems
)

// Commands are Redis commands that are executed atomically, on keys of any partitions. If one fails,
// none takes effect.
type Commands struct {
	// ID makes it safe to repeat the request. A request with a script cannot have one.
	ID *RequestID
	// Commands has the name and the arguments of each command, which may contain any bytes. In JSON,
	// each is a string, a number, or {"$base64":"..."}.
	Commands [][]string
}

// Replies is the response to [Commands]: one reply for each command.
type Replies struct {
	Replies []Reply `json:"replies"`
}

// MarshalJSON implements [json.Marshaler]. It encodes all replies in one pass.
func (r Replies) MarshalJSON() ([]byte, error) {
	b := appendArray([]byte(`{"replies":`), r.Replies)
	return append(b, '}'), nil
}

type commandsJSON struct {
	ID       *RequestID  `json:"id,omitempty"`
	Commands commandList `json:"commands"`
}

// MarshalJSON implements [json.Marshaler].
func (c Commands) MarshalJSON() ([]byte, error) { return Marshal(commandsJSON{c.ID, c.Commands}) }

// UnmarshalJSON implements [json.Unmarshaler], with the rules of [Unmarshal].
func (c *Commands) UnmarshalJSON(body []byte) error {
	var j commandsJSON
	err := Unmarshal(body, &j)
	if err == errNotUnicode { //nolint:errorlint // errors.Is would only compare the codes
		return Errorf(CodeBadRequest, `a string is not valid Unicode: send binary data as {"$base64":"..."}`)
	}
	*c = Commands{j.ID, j.Commands}
	return err
}

// commandList is [Commands.Commands] in JSON.
type commandList [][]string

func (l commandList) MarshalJSON() ([]byte, error) {
	commands := make([][]any, len(l))
	for i, args := range l {
		commands[i] = make([]any, len(args))
		for k, arg := range args {
			commands[i][k] = stringJSON(arg)
		}
	}
	return Marshal(commands)
}

// UnmarshalJSONFrom decodes one argument at a time, so that it stops at [MaxLargeCommandItems].
func (l *commandList) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	first, err := d.ReadToken()
	if err != nil {
		return err
	}
	if first.Kind() != '[' {
		return errors.New("commands: expected an array")
	}
	items := 0
	for d.PeekKind() != ']' {
		args, err := decodeCommand(d, MaxLargeCommandItems-items-1)
		if err != nil {
			return fmt.Errorf("command %d: %w", len(*l), err)
		}
		items += 1 + len(args)
		if items > MaxLargeCommandItems {
			return Errorf(CodeTooLarge, "commands: there are more than %d commands and arguments: split the request", MaxLargeCommandItems)
		}
		*l = append(*l, args)
	}
	_, err = d.ReadToken()
	return err
}

// decodeCommand decodes the arguments of a command. It stops after the first one beyond the limit.
func decodeCommand(d *jsontext.Decoder, limit int) (args []string, err error) {
	first, err := d.ReadToken()
	if err != nil || first.Kind() == 'n' {
		return nil, err
	}
	if first.Kind() != '[' {
		return nil, fmt.Errorf("expected an array, got %s", kindNames[first.Kind()])
	}
	for d.PeekKind() != ']' {
		arg, err := decodeArgument(d)
		if err != nil {
			return nil, err
		}
		args = append(args, arg)
		if len(args) > limit {
			return args, nil
		}
	}
	_, err = d.ReadToken()
	return args, err
}

// decodeArgument decodes an argument of a command. A number stands for its digits, as they are written.
func decodeArgument(d *jsontext.Decoder) (string, error) {
	if kind := d.PeekKind(); kind == '"' || kind == '0' {
		token, err := d.ReadToken()
		return token.String(), err
	}
	value, err := d.ReadValue()
	if err != nil {
		return "", err
	}
	var binary binaryJSON
	if value.Kind() == '{' {
		if err := Unmarshal(value, &binary); err != nil {
			return "", err
		}
	}
	if binary.Base64 == nil {
		return "", errors.New(`an argument must be a string, a number or {"$base64":"..."}`)
	}
	return string(binary.Base64), nil
}

// isNumber reports whether text is a number in JSON.
func isNumber(text []byte) bool {
	return json.Valid(text) && (text[0] == '-' || '0' <= text[0] && text[0] <= '9')
}

// binaryJSON is a string that is not text.
type binaryJSON struct {
	Base64 []byte `json:"$base64"`
}

// stringJSON returns what to encode for a string with any bytes.
func stringJSON(s string) any {
	text, other := Text([]byte(s))
	if text == nil {
		return binaryJSON{other}
	}
	return s
}
