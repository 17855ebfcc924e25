package memorylimit

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// reader is what one client does. It returns an error unless it gets the expected response.
type reader interface {
	run(ctx context.Context, n node) error
}

// errUnavailable stands for a response that asks the client to retry, as a node on a busy machine may send.
var errUnavailable = errors.New("unavailable")

// httpRead is an HTTP request. Its response has a status, by default 200, and at least minBytes.
type httpRead struct {
	method, path, body string
	status, minBytes   int
	// pause is how long the client waits before it reads the body.
	pause time.Duration
}

func (r httpRead) run(ctx context.Context, n node) error {
	request, err := http.NewRequestWithContext(ctx, r.method, "http://"+n.httpAddr+r.path, strings.NewReader(r.body))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != cmp.Or(r.status, http.StatusOK) {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 300))
		if response.StatusCode == http.StatusServiceUnavailable {
			return fmt.Errorf("%w: %s", errUnavailable, text)
		}
		return fmt.Errorf("status %d: %s", response.StatusCode, text)
	}
	<-time.After(r.pause)
	size, err := io.Copy(io.Discard, response.Body)
	return cmp.Or(err, checkSize(int(size), r.minBytes))
}

func checkSize(size, least int) error {
	if size < least {
		return fmt.Errorf("the response has %d bytes, want at least %d", size, least)
	}
	return nil
}

// redisRead is a pipeline of Redis commands, one in each line. The strings in their replies have at least
// minBytes together. If rejected is set, the reply is the error LIMIT instead.
type redisRead struct {
	commands string
	minBytes int
	rejected bool
	// pause is how long the client waits before it reads the replies.
	pause time.Duration
}

func (r redisRead) run(ctx context.Context, n node) error {
	conn, err := net.Dial("tcp", n.redisAddr)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	commands := strings.TrimSpace(r.commands) + "\n"
	if _, err := io.WriteString(conn, commands); err != nil {
		return err
	}
	<-time.After(r.pause)
	size, err := discardReplies(bufio.NewReaderSize(conn, 64<<10), strings.Count(commands, "\n"))
	switch {
	case r.rejected && err == nil:
		return errors.New("the command was not rejected")
	case r.rejected && strings.HasPrefix(err.Error(), "-LIMIT"):
		return nil
	default:
		return cmp.Or(err, checkSize(size, r.minBytes))
	}
}

// discardReplies reads some replies without keeping them, and returns the total size of their strings.
func discardReplies(in *bufio.Reader, count int) (size int, err error) {
	for ; count > 0; count-- {
		line, err := in.ReadString('\n')
		if err != nil {
			return 0, err
		}
		length, _ := strconv.Atoi(strings.TrimSpace(line[1:])) // only arrays and strings have one
		switch {
		case strings.HasPrefix(line, "-CLUSTERDOWN"), strings.HasPrefix(line, "-UNKNOWN"), strings.HasPrefix(line, "-BUSY"):
			return 0, fmt.Errorf("%w: %s", errUnavailable, line)
		case line[0] == '-':
			return 0, errors.New(line)
		case line[0] == '*' && length > 0:
			count += length
		case line[0] == '$' && length >= 0:
			size += length
			if _, err := in.Discard(length + len("\r\n")); err != nil {
				return 0, err
			}
		}
	}
	return size, nil
}

// binaryRead is a Go client that reads values of a megabyte concurrently, in the binary protocol.
type binaryRead struct{ keys []string }

func (r binaryRead) run(ctx context.Context, n node) error {
	kv, err := client.New(client.Config{Endpoints: []string{n.httpAddr}, Timeout: 2 * time.Minute})
	if err != nil {
		return err
	}
	defer kv.Close()
	get := func(key string) error {
		value, err := kv.Get(ctx, key)
		return cmp.Or(err, checkSize(len(value.Data), megabyte))
	}
	if err := get(r.keys[0]); err != nil { // the first request opens the binary connection
		return err
	}
	var gets errgroup.Group
	for _, key := range r.keys {
		gets.Go(func() error { return get(key) })
	}
	return gets.Wait()
}

// evictable is a reader that is so slow that the node may close its connection.
type evictable struct{ reader }

func (r evictable) run(ctx context.Context, n node) error {
	_ = r.reader.run(ctx, n)
	return ctx.Err()
}

// together runs several readers concurrently.
type together []reader

func (readers together) run(ctx context.Context, n node) error {
	var all errgroup.Group
	for _, r := range readers {
		all.Go(func() error { return r.run(ctx, n) })
	}
	return all.Wait()
}
