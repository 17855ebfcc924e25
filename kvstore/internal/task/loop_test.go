package task

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serve returns both ends of a new connection, and the channel for the result of its task.
func serve(t *testing.T, ls *Loops, run func(net.Conn) error) (client *net.TCPConn, server net.Conn, ended <-chan error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	dialled, err := net.Dial("tcp", l.Addr().String())
	must(t, err)
	t.Cleanup(func() { dialled.Close() })
	must(t, dialled.SetDeadline(time.Now().Add(time.Minute)))
	accepted, err := l.Accept()
	must(t, err)
	server, start := ls.Take(accepted)
	result := make(chan error, 1)
	start(func(*Task) {
		defer server.Close()
		result <- run(server)
	})
	return dialled.(*net.TCPConn), server, result
}

func echo(c net.Conn) error {
	_, err := io.Copy(struct{ io.Writer }{c}, struct{ io.Reader }{c})
	return err
}

// bothWays runs a test with event loops, and with Go's own connections as the model.
func bothWays(t *testing.T, test func(*testing.T, *Loops)) {
	for name, polled := range map[string]bool{"loops": true, "goroutines": false} {
		t.Run(name, func(t *testing.T) {
			var ls Loops
			if t.Cleanup(ls.Wait); polled {
				must(t, ls.Start())
			}
			test(t, &ls)
		})
	}
}

func TestAllDataArriveBeforeTheEnd(t *testing.T) {
	bothWays(t, func(t *testing.T, ls *Loops) {
		for _, size := range []int{0, 1, 32 << 10, 8 << 20} {
			client, _, ended := serve(t, ls, echo)
			sent := bytes.Repeat([]byte("0123456"), size/7+1)[:size]
			go func() {
				_, _ = client.Write(sent)
				_ = client.CloseWrite()
			}()
			got, err := io.ReadAll(client)
			if must(t, errors.Join(err, <-ended)); !bytes.Equal(got, sent) {
				t.Errorf("%d of %d bytes have returned", len(got), size)
			}
		}
	})
}

func TestPartsArriveInOrder(t *testing.T) {
	bothWays(t, func(t *testing.T, ls *Loops) {
		for _, size := range []int{0, 100, 16 << 20} { // the socket takes only the beginning of the last
			parts := [][]byte{[]byte("head"), nil, bytes.Repeat([]byte("0123456"), size/7), []byte("tail")}
			var sent int
			client, _, ended := serve(t, ls, func(c net.Conn) (err error) {
				sent, err = WriteParts(c, parts...)
				return err
			})
			got, err := io.ReadAll(client)
			must(t, errors.Join(err, <-ended))
			if want := bytes.Join(parts, nil); !bytes.Equal(got, want) || sent != len(want) {
				t.Errorf("%d of %d bytes have arrived, and %d are reported", len(got), len(want), sent)
			}
		}
	})
}

func TestClientThatDoesNotReadDelaysNoOther(t *testing.T) {
	bothWays(t, func(t *testing.T, ls *Loops) {
		writing := make(chan struct{})
		_, stuck, ended := serve(t, ls, func(c net.Conn) error {
			close(writing)
			_, err := c.Write(make([]byte, 64<<20))
			return err
		})
		<-writing
		for range len(ls.loops) + 1 {
			client, _, _ := serve(t, ls, echo)
			_, err := client.Write([]byte("x"))
			must(t, err)
			_, err = client.Read(make([]byte, 1))
			must(t, err)
		}
		must(t, stuck.SetWriteDeadline(time.Now().Add(time.Millisecond)))
		if err := <-ended; !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the write ends with %v", err)
		}
	})
}

func TestOtherGoroutinesEndARead(t *testing.T) {
	bothWays(t, func(t *testing.T, ls *Loops) {
		read := func(c net.Conn) error {
			_, err := c.Read(make([]byte, 1))
			return err
		}
		_, server, ended := serve(t, ls, read)
		must(t, server.SetReadDeadline(time.Now().Add(time.Hour)))
		must(t, server.SetReadDeadline(time.Unix(1, 0)))
		if err := <-ended; !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after its deadline: %v", err)
		}
		_, server, ended = serve(t, ls, read)
		if must(t, server.Close()); <-ended == nil {
			t.Error("a closed connection is read")
		}
	})
}
