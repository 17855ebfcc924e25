package input

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

var limit = Limit{Bytes: 3 << 20, Args: 100_000}

// all reads every command from src. It returns the arguments of each, or the
// error.
func all(src io.Reader) (commands []string) {
	r := NewReader(src, limit)
	for {
		args, err := r.Next()
		switch {
		case errors.Is(err, ErrTooLarge):
			commands = append(commands, "too large")
		case errors.Is(err, ErrLongArgument):
			commands = append(commands, fmt.Sprintf("too long in %q", r.Skipped()))
		case err != nil:
			return append(commands, err.Error())
		case args != nil:
			commands = append(commands, fmt.Sprintf("%q", args))
		default:
			if r.Fill() != nil {
				return commands
			}
		}
	}
}

func bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }

func TestReader(t *testing.T) {
	big, huge := strings.Repeat("x", 100<<10), strings.Repeat("y", maxArg+1)
	for _, tc := range []struct {
		name, sent string
		want       []string
	}{
		{"one", "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n", []string{`["GET" "k"]`}},
		{"any bytes", "*2\r\n" + bulk("\r\n*1\r\n") + bulk(""), []string{`["\r\n*1\r\n" ""]`}},
		{"pipeline", "*1\r\n$1\r\na\r\n*1\r\n$1\r\nb\r\n*1\r\n$1\r\n", []string{`["a"]`, `["b"]`}},
		{"by hand", "  GET   k\r\n\r\nPING\n", []string{`["GET" "k"]`, `["PING"]`}},
		{"nothing", "*0\r\n*-1\r\n*1\r\n$1\r\na\r\n", []string{`["a"]`}},
		{"longer than the buffer", "*2\r\n" + bulk("SET") + bulk(big) + "*1\r\n$1\r\na\r\n", []string{fmt.Sprintf("%q", []string{"SET", big}), `["a"]`}},
		{"too long a value", "*3\r\n" + bulk("SET") + bulk(huge) + bulk("k") + "*1\r\n$1\r\na\r\n", []string{`too long in ["SET"]`, `["a"]`}},
		{"values too long together", "*17\r\n" + strings.Repeat(bulk(huge[:limit.Bytes/16]), 16) + bulk("k") + "*1\r\n$1\r\na\r\n", []string{"too large", `["a"]`}},
		{"too many arguments", "*100001\r\n" + strings.Repeat(bulk(""), 100_001) + "a\n", []string{"too large", `["a"]`}},
		{"many arguments", "*20000\r\n" + strings.Repeat(bulk("k"), 20000), []string{fmt.Sprintf("%q", slices.Repeat([]string{"k"}, 20000))}},

		{"number of arguments", "*x\r\n", []string{"Protocol error: invalid multibulk length"}},
		{"more than Redis takes", "*2000000000\r\n", []string{"Protocol error: invalid multibulk length"}},
		{"more than a number", "*99999999999999999999\r\n", []string{"Protocol error: invalid multibulk length"}},
		{"no length", "*1\r\nPING\r\n", []string{`Protocol error: expected '$', got "P"`}},
		{"negative length", "*1\r\n$-7\r\n", []string{"Protocol error: invalid bulk length"}},
		{"length that overflows", "*1\r\n$9223372036854775807\r\n", []string{"Protocol error: invalid bulk length"}},
		{"wrong length", "*1\r\n$1\r\nab\r\n", []string{"Protocol error: an argument is longer than its header says"}},
		{"endless line", "*" + strings.Repeat("0", MaxLine), []string{"Protocol error: too big a line"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := all(strings.NewReader(tc.sent)); !slices.Equal(got, tc.want) {
				t.Errorf("got %.200q, want %.200q", got, tc.want)
			}
			if len(tc.sent) > 200<<10 {
				return
			}
			if got := all(iotest.OneByteReader(strings.NewReader(tc.sent))); !slices.Equal(got, tc.want) {
				t.Errorf("byte by byte: got %.200q, want %.200q", got, tc.want)
			}
		})
	}
}

// A header does not make the reader allocate memory before the announced data
// arrive.
func TestReaderAllocatesWhatHasArrived(t *testing.T) {
	r := NewReader(strings.NewReader(fmt.Sprintf("*%d\r\n$%d\r\nabc", MaxArgs, maxRedisBulk)), limit)
	for {
		if args, err := r.Next(); args != nil || err != nil {
			t.Fatalf("%q, %v", args, err)
		}
		if r.Fill() != nil {
			break
		}
	}
	if len(r.buf) > ReadBuffer || cap(r.marks) > 16 {
		t.Errorf("buffer of %d bytes, %d marks", len(r.buf), cap(r.marks))
	}
}

func TestReaderReturnsLargeBuffers(t *testing.T) {
	r := NewReader(strings.NewReader("*1\r\n"+bulk(strings.Repeat("x", 1<<20))+"*1\r\n$1\r\na\r\n"), limit)
	for n := 0; n < 2; {
		if args, _ := r.Next(); args != nil {
			n++
		} else if err := r.Fill(); err != nil {
			t.Fatal(err)
		}
	}
	r.Release()
	if len(r.buf) > KeptBuffer {
		t.Errorf("the reader keeps a buffer of %d bytes", len(r.buf))
	}
}

// Large commands are read in chunks, which take little more memory than the commands, and outlast later reads.
func TestLargeCommandsOwnTheirMemory(t *testing.T) {
	for _, lengths := range [][]int{{2 << 20}, {300}, {0, 7}, {longArg - 1, longArg}, {10, 600_000, 10}} {
		var want [][]byte
		var sent strings.Builder
		size := 0
		for i := 0; size < 2<<20; i++ {
			arg := bytes.Repeat([]byte{byte(i)}, lengths[i%len(lengths)])
			want = append(want, arg)
			sent.WriteString(bulk(string(arg)))
			size += len(arg) + ArgBytes
		}
		command := fmt.Sprintf("*%d\r\n%s", len(want), &sent)
		r := NewReader(&packets{[]byte(command + command + "PING\n"), 50_001}, limit)

		var got [][][]byte
		for len(got) < 3 {
			args, err := r.Next()
			if args != nil {
				got = append(got, args)
				if isLarge := len(got) < 3; isLarge != (r.Owned() > 0) || r.Owned() > 2*size {
					t.Errorf("lengths %v: command %d of %d bytes owns %d", lengths, len(got), size, r.Owned())
				}
				continue
			}
			isLarge, needs := r.Large(), r.Needs()
			if err = errors.Join(err, r.Fill()); err != nil {
				t.Fatal(err)
			}
			if isLarge && r.Memory() > needs {
				t.Fatalf("lengths %v: the reader holds %d bytes, and has announced %d", lengths, r.Memory(), needs)
			}
		}
		if !slices.EqualFunc(got[0], want, bytes.Equal) || !slices.EqualFunc(got[1], want, bytes.Equal) {
			t.Errorf("lengths %v: the arguments differ", lengths)
		}
	}
}

// The commands do not depend on how they are split into packets.
func FuzzReader(f *testing.F) {
	f.Add([]byte("*2\r\n$3\r\nGET\r\n$1\r\nk\r\nPING\r\n*1\r\n$3\r\nab"), uint8(3))
	f.Add([]byte("SET 'a b' k\"\\x41\\n\"\r\n\nGET \"k"), uint8(2))
	f.Add([]byte("*1\r\n$-7\r\n"), uint8(1))
	f.Add([]byte("*3\r\n$9223372036854775807\r\n"), uint8(7))
	f.Add([]byte("*2\r\n$2000000\r\nabc"), uint8(2))
	f.Fuzz(func(t *testing.T, sent []byte, size uint8) {
		whole := all(bytes.NewReader(sent))
		cut := all(&packets{sent, int(size)%7 + 1})
		if !slices.Equal(whole, cut) {
			t.Fatalf("at once %q, in packets %q", whole, cut)
		}
	})
}

// packets delivers a few bytes at a time.
type packets struct {
	rest []byte
	size int
}

func (p *packets) Read(b []byte) (int, error) {
	if len(p.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(b, p.rest[:min(p.size, len(p.rest))])
	p.rest = p.rest[n:]
	return n, nil
}
