package status

import (
	"fmt"
	"strconv"
	"time"
)

// Repeated is a refusal that repeats on one node. Nodes send it to each other as JSON.
type Repeated struct {
	// Command, Script, Database and Limit are those of the first occurrence: see [command.Refusal].
	Command  string `json:"command"`
	Script   string `json:"script,omitempty"`
	Database int    `json:"db"`
	Limit    string `json:"limit"`
	// Key is empty if the command has none. Truncated is set if it is only the beginning of the key, and
	// KeysVary if it is only the first of several, none of which repeats.
	Key       []byte `json:"key_base64,omitempty"`
	Truncated bool   `json:"truncated,omitempty"`
	KeysVary  bool   `json:"keys_vary,omitempty"`
	// Count is the number of occurrences, and Ago the time since the last.
	Count uint64        `json:"count"`
	Ago   time.Duration `json:"ago_ns"`
}

// Warning returns the text for the status.
func (r *Repeated) Warning() string {
	what := r.Command
	if r.Script != "" {
		what += " of script " + r.Script
	}
	switch {
	case len(r.Key) == 0:
	case r.KeysVary:
		what += fmt.Sprintf(` on various keys, such as "%s"`, r.keyText())
	default:
		what += fmt.Sprintf(` on key "%s"`, r.keyText())
	}
	if r.Database != 0 {
		what += fmt.Sprintf(" in database %d", r.Database)
	}
	return fmt.Sprintf("a client keeps exceeding a limit and may be stuck: %s was rejected %d times, most recently %v ago: %s",
		what, r.Count, r.Ago.Truncate(time.Second), r.Limit)
}

// keyText returns the key as printable text, with the escapes of Go for all other bytes and for quotes.
func (r *Repeated) keyText() string {
	quoted := strconv.Quote(string(r.Key))
	text := quoted[1 : len(quoted)-1]
	if r.Truncated {
		text += "..."
	}
	return text
}
