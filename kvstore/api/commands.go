package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
)

// PathCommands accepts POST with [Commands], and answers with [Replies].
const PathCommands = "/v1/commands"

// The limits of [PathCommands]. Like [MaxBatchBytes], they are lower on some nodes.
const (
	// MaxCommandItems limits the commands and their arguments together, and the items of their replies.
	MaxCommandItems = 1 << 20
	// MaxCommandBytes limits the total size of the arguments, and MaxReplyBytes that of the replies.
	MaxCommandBytes = 72 << 20
	MaxReplyBytes   = 160 << 20
	// MaxCommandJSON and MaxReplyJSON are the same limits for the JSON encoding.
	MaxCommandJSON = 2*MaxCommandBytes + 32*MaxCommandItems
	MaxReplyJSON   = 2*MaxReplyBytes + 32*MaxCommandItems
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

// UnmarshalJSON decodes one command at a time, so that it stops at [MaxCommandItems].
func (l *commandList) UnmarshalJSON(b []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(b))
	if first, _ := decoder.Token(); first != json.Delim('[') {
		return errors.New("commands: expected an array")
	}
	items := 0
	for decoder.More() {
		var args []argument
		if err := decoder.Decode(&args); err != nil {
			return fmt.Errorf("command %d: %w", len(*l), inWords(err))
		}
		items += 1 + len(args)
		if items > MaxCommandItems {
			return Errorf(CodeTooLarge, "commands: there are more than %d commands and arguments: split the request", MaxCommandItems)
		}
		command := make([]string, len(args))
		for i, arg := range args {
			command[i] = string(arg)
		}
		*l = append(*l, command)
	}
	return nil
}

// argument is an argument of a command in JSON. A number stands for its digits, as they are written.
type argument string

func (a *argument) UnmarshalJSON(b []byte) error {
	switch {
	case b[0] == '"':
		return json.Unmarshal(b, (*string)(a))
	case isNumber(b):
		*a = argument(b)
		return nil
	}
	var binary binaryJSON
	if b[0] == '{' {
		if err := Unmarshal(b, &binary); err != nil {
			return err
		}
	}
	if binary.Base64 == nil {
		return errors.New(`an argument must be a string, a number or {"$base64":"..."}`)
	}
	*a = argument(binary.Base64)
	return nil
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
