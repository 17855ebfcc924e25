package transcripts

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

func formatMessage(m partition.Message) string {
	switch m.Kind {
	case partition.Append:
		return fmt.Sprintf("Append epoch=%d prev=%s commit=%d [%s]",
			m.Epoch, formatPosition(m.Prev), m.Commit, join(m.Entries, ", ", formatEntry))
	case partition.AppendReply:
		return "AppendReply " + formatStatus(m)
	case partition.Confirm:
		return fmt.Sprintf("Confirm epoch=%d", m.Epoch)
	case partition.ConfirmReply:
		return "ConfirmReply " + formatStatus(m)
	case partition.Behind:
		return fmt.Sprintf("Behind epoch=%d trimmed-through=%s", m.Epoch, formatPosition(m.Prev))
	case partition.Committed:
		return fmt.Sprintf("Committed epoch=%d commit=%d", m.Epoch, m.Commit)
	default:
		return fmt.Sprintf("%+v", m)
	}
}

func formatStatus(m partition.Message) string {
	switch m.Status {
	case partition.OK:
		if m.Kind == partition.ConfirmReply {
			return "OK"
		}
		return fmt.Sprintf("OK durable=%d", m.Durable)
	case partition.Stale:
		return fmt.Sprintf("Stale current-epoch=%d", m.Epoch)
	case partition.Mismatch:
		return "Mismatch hint=" + formatPosition(m.Hint)
	case partition.NotMember:
		return "NotMember"
	default:
		return fmt.Sprintf("%+v", m)
	}
}

func formatPosition(p partition.Position) string { return fmt.Sprintf("%d.%d", p.Epoch, p.LSN) }

func formatEntry(entry partition.Entry) string {
	if len(entry.Data) == 0 {
		return formatPosition(entry.Position()) + " no-op"
	}
	return formatPosition(entry.Position()) + " " + join(effectsOf(entry), " ", formatEffect)
}

func formatEffect(e effect.Effect) string {
	if e.Kind == effect.Delete {
		return fmt.Sprintf("delete %s", command.NameOf(e.Key))
	}
	return formatPair(e.Key, e.Value)
}

// formatPair escapes the value, which is binary for a collection.
func formatPair(storedKey, value []byte) string {
	quoted := strconv.Quote(string(value))
	return fmt.Sprintf("%s=%s", command.NameOf(storedKey), quoted[1:len(quoted)-1])
}

func formatItems(items map[string]command.Item) string {
	pair := func(key string) string { return formatPair([]byte(key), items[key].Data) }
	return "{" + join(slices.Sorted(maps.Keys(items)), " ", pair) + "}"
}

func formatWrites(writes []partition.Write) string {
	var parts []string
	for _, w := range writes {
		if w.HasReset {
			parts = append(parts, "trimmed-through="+formatPosition(w.Reset))
		}
		if w.HasState {
			parts = append(parts, fmt.Sprintf("promise=%d", w.State.Promise))
		}
		for _, entry := range w.Entries {
			parts = append(parts, formatPosition(entry.Position()))
		}
	}
	return strings.Join(parts, ", ")
}

func formatRole(r *partition.Replica) string {
	role, epoch := r.Role()
	switch {
	case r.Self() == partition.Member{}:
		return "not a replica"
	case role == partition.Follower:
		return "follower"
	default:
		return fmt.Sprintf("%v primary of epoch %d", role, epoch)
	}
}

func formatView(v partition.View) string {
	text := fmt.Sprintf("epoch=%d primary=%s replicas=%s in-sync=%s",
		v.Epoch, v.Primary.Node, formatMembers(v.Members), formatMembers(v.InSync))
	if len(v.Absent) > 0 {
		text += " absent=" + formatMembers(v.Absent)
	}
	if len(v.Departing) > 0 {
		text += " departing=" + formatMembers(v.Departing)
	}
	return text
}

func formatMembers(members []partition.Member) string {
	return join(members, ",", func(m partition.Member) string { return m.Node })
}

func formatOutcome(outcome command.Outcome) string {
	if outcome.Rejected != nil {
		return formatError(outcome.Rejected)
	}
	return formatReply(outcome.Replies[0])
}

func formatReply(r message.Reply) string {
	switch r.Kind {
	case message.Nil, message.NilArray:
		return "nil"
	case message.Status:
		return string(r.Bytes)
	case message.Integer:
		return strconv.FormatInt(r.Int, 10)
	case message.Bulk:
		return strconv.Quote(string(r.Bytes))
	case message.Array, message.Map, message.Set:
		return "[" + join(r.Items, " ", formatReply) + "]"
	default:
		return fmt.Sprintf("%+v", r)
	}
}

// formatError shows only the code of an API error, because its message would not fit on a line.
func formatError(err error) string {
	if apiErr, ok := errors.AsType[*api.Error](err); ok {
		return fmt.Sprintf("error (%s)", apiErr.Code)
	}
	return fmt.Sprintf("error (%v)", err)
}

func join[T any](values []T, separator string, format func(T) string) string {
	parts := make([]string, len(values))
	for i, value := range values {
		parts[i] = format(value)
	}
	return strings.Join(parts, separator)
}
