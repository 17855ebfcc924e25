package scenarios

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
)

// Reads build their replies in reused memory, and long replies are sent in parts. Here each client starts its
// reads while those of the earlier clients are half sent.
func TestUnreadRepliesStayIntactWhileOthersRead(t *testing.T) {
	run(t, partitions(1), func(t *testing.T, w *world) {
		w.settle()
		primary := w.Map().Partitions[0].Primary
		writer := w.patientRedis(primary)
		node := w.World(primary)
		reads := map[string]string{}
		for i := range 12 {
			key := fmt.Sprint("key", i)
			value := strings.Repeat(string(rune('a'+i)), 900_000)
			if i%2 == 0 {
				must(t, "set", writer.Set(t.Context(), key, value, 0).Err())
				reads["GET "+key] = bulkOf(value)
				continue
			}
			element := value[:9000]
			must(t, "push", writer.RPush(t.Context(), key, slices.Repeat([]string{element}, 100)).Err())
			reads["LRANGE "+key+" 0 -1"] = "*100\r\n" + strings.Repeat(bulkOf(element), 100)
		}
		awaitStorage()

		for depth := 1; depth <= 3; depth++ {
			conns := map[string]net.Conn{}
			for read := range reads {
				conns[read] = testworld.Connect(t, node.Dial, node.RedisAddr)
				_, err := io.WriteString(conns[read], strings.Repeat(read+"\r\n", depth))
				must(t, "send", err)
				synctest.Wait()
			}
			for read, conn := range conns {
				want := strings.Repeat(reads[read], depth)
				got := make([]byte, len(want))
				_, err := io.ReadFull(conn, got)
				must(t, "receive", err)
				if string(got) != want {
					t.Errorf("the replies to %d times %q have other data", depth, read)
				}
			}
		}
	})
}

// awaitStorage waits until all writes have left the overlay, so that reads copy them from the cache.
func awaitStorage() { <-time.After(40 * time.Second) }

func bulkOf(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }
