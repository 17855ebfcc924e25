package memorylimit

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// redisSend is a pipeline that repeats one command, whose last argument has a size.
type redisSend struct {
	command     string
	size, times int
	// unread makes the client send everything before it reads. The node may then reject or close it.
	unread bool
}

func (r redisSend) run(ctx context.Context, n node) error {
	conn, err := net.Dial("tcp", n.redisAddr)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	args := append(strings.Fields(r.command), strings.Repeat("x", r.size))
	command := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		command = fmt.Appendf(command, "$%d\r\n%s\r\n", len(arg), arg)
	}
	for i := 0; i < r.times && err == nil; i++ {
		_, err = conn.Write(command)
	}
	if r.unread {
		return ctx.Err()
	}
	if err == nil {
		_, err = discardReplies(bufio.NewReader(conn), r.times)
	}
	return err
}

// slowSubscriber reads the channel "news" at about 3 MB/s, while another client publishes.
type slowSubscriber struct{ publisher reader }

func (r slowSubscriber) run(ctx context.Context, n node) error {
	conn, err := net.Dial("tcp", n.redisAddr)
	if err != nil {
		return err
	}
	defer conn.Close()
	fmt.Fprintln(conn, "SUBSCRIBE news")
	if _, err := discardReplies(bufio.NewReader(conn), 1); err != nil {
		return err
	}
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			if _, err := io.CopyN(io.Discard, conn, 300_000); err != nil {
				return
			}
		}
	}()
	return r.publisher.run(ctx, n)
}

// binaryWrite is a Go client that writes values of a megabyte concurrently.
type binaryWrite struct{ keys []string }

func (r binaryWrite) run(ctx context.Context, n node) error {
	kv, err := client.New(client.Config{Endpoints: []string{n.httpAddr}, Timeout: 2 * time.Minute})
	if err != nil {
		return err
	}
	defer kv.Close()
	value := make([]byte, megabyte)
	var sets errgroup.Group
	for _, key := range r.keys {
		sets.Go(func() error {
			_, err := kv.Set(ctx, key, value)
			return err
		})
	}
	return sets.Wait()
}

// slowUpload sends the beginning of a request, then its value at 400 kB/s, and leaves after ten seconds.
// The node may close it earlier.
type slowUpload struct {
	request string
	redis   bool
}

func (r slowUpload) run(ctx context.Context, n node) error {
	addr := n.httpAddr
	if r.redis {
		addr = n.redisAddr
	}
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		return err
	}
	piece := make([]byte, 40_000)
	_, err = io.WriteString(conn, r.request)
	for err == nil && sleep.For(ctx, 100*time.Millisecond) == nil {
		_, err = conn.Write(piece)
	}
	return ctx.Err()
}
