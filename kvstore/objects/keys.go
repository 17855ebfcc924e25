package objects

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The keys in the store:
//
//	object/TYPE/ID                     the value
//	object.timer/DUE-UUID{TAG}         a scheduled call, in the slot of the object that has scheduled it
//	object.receipt/{TAG}DUE-UUID{TAG}  its outcome, in the slot of the object that has received it
//	object.named/{TAG}HASH             the name of a timer, in the slot of its object
//
// DUE has a fixed width, and the UUIDs of a process ascend. So a partition lists its timers in the
// order in which they are due.

// MaxIDBytes is the maximum length of the ID of an object.
const MaxIDBytes = 4000

func typePrefix(typ string) string { return kvwire.ObjectPrefix + typ + "/" }

func objectKey(typ, id string) (string, error) {
	switch {
	case len(id) > MaxIDBytes:
		return "", api.Errorf(api.CodeTooLarge, "id: %d bytes, at most %d are allowed", len(id), MaxIDBytes)
	case id == "":
		return "", api.Errorf(api.CodeBadRequest, "id: must not be empty")
	case !utf8.ValidString(id):
		return "", api.Errorf(api.CodeBadRequest, "id: %.64q is not UTF-8: encode binary IDs, for example in hex", id)
	default:
		return typePrefix(typ) + id, nil
	}
}

func splitObjectKey(key string) (typ, id string) {
	if rest, ok := strings.CutPrefix(key, kvwire.ObjectPrefix); ok {
		typ, id, _ = strings.Cut(rest, "/")
	}
	return typ, id
}

// timerKey returns a new key in the slot of another key.
func timerKey(due time.Time, beside string) string {
	return message.TimerPrefix(due) + "-" + uuid.Must(uuid.NewV7()).String() + tagOf(beside)
}

// isTimerBeside reports whether [timerKey] can have returned a key.
func isTimerBeside(key, beside string) bool {
	return strings.HasPrefix(key, api.TimerPrefix) && topology.Slot(key) == topology.Slot(beside)
}

// nameKey returns the key for a name that an object gives to a timer. Both can be too long for a key.
func nameKey(object, name string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", object, name))
	return fmt.Sprintf("%s%s%x", kvwire.TimerNamePrefix, tagOf(object), sum)
}

func receiptKey(timer, receiver string) string {
	return kvwire.ReceiptPrefix + tagOf(receiver) + strings.TrimPrefix(timer, api.TimerPrefix)
}

// timerOf returns the key of the timer that a receipt is for.
func timerOf(receipt string) string {
	_, name, _ := strings.Cut(receipt, "}")
	return api.TimerPrefix + name
}

// tagOf returns a {tag} that puts a key into the slot of another key.
func tagOf(key string) string { return "{" + strconv.Itoa(int(tags()[topology.Slot(key)])) + "}" }

// tags has a number for each slot.
var tags = sync.OnceValue(func() *[topology.MaxPartitions]int32 {
	var bySlot [topology.MaxPartitions]int32
	for n, missing := 1, len(bySlot); missing > 0; n++ {
		if slot := topology.Slot(strconv.Itoa(n)); bySlot[slot] == 0 {
			bySlot[slot] = int32(n)
			missing--
		}
	}
	return &bySlot
})
