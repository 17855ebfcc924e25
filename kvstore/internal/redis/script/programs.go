package script

import (
	"crypto/sha1"
	"encoding/hex"
	"strings"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

const (
	// chunkName stands before the line in errors.
	chunkName = "user_script"
	// programBytes limits the memory of the compiled scripts.
	programBytes = 8 << 20
	// smallSource is the size up to which a script compiles in a few milliseconds.
	smallSource = 8 << 10
)

// program is a compiled script.
type program struct {
	*sandbox.Program
	digest string
	// readOnly is set by the flag no-writes.
	readOnly bool
	// wasLong is set if the last run has passed the limits of a short script, and before the first run.
	wasLong atomic.Bool
}

func digestOf(source []byte) string {
	sum := sha1.Sum(source)
	return hex.EncodeToString(sum[:])
}

// compiler compiles one small and one large script at a time, which bounds its memory.
type compiler struct{ small, large chan struct{} }

func newCompiler() compiler {
	c := compiler{small: make(chan struct{}, 1), large: make(chan struct{}, 1)}
	c.small <- struct{}{}
	c.large <- struct{}{}
	return c
}

func (c compiler) compile(t *task.Task, deadline time.Time, source []byte) (*program, error) {
	t.Leave()
	defer t.Return()
	slot := c.small
	if len(source) > smallSource {
		slot = c.large
	}
	if _, ok := receive(t, deadline, slot); !ok {
		return nil, errBusy
	}
	defer func() { slot <- struct{}{} }()
	return newProgram(source)
}

func newProgram(source []byte) (*program, error) {
	p := &program{digest: digestOf(source)}
	p.wasLong.Store(true)
	text := string(source)
	var err error
	if strings.HasPrefix(text, "#!") {
		line, _, _ := strings.Cut(text, "\n")
		p.readOnly, err = parseShebang(line)
		if err != nil {
			return nil, err
		}
		text = text[len(line):]
	}
	p.Program, err = sandbox.Compile(chunkName, text)
	if err != nil {
		return nil, command.ScriptError("ERR Error compiling script (new function): %v", err)
	}
	return p, nil
}

// parseShebang checks a first line such as "#!lua flags=no-writes". The other flags allow what is
// always allowed here.
func parseShebang(line string) (readOnly bool, err error) {
	words := strings.Fields(line)
	if words[0] != "#!lua" {
		return false, command.ScriptError("ERR Unexpected engine in script shebang: %.100s", words[0])
	}
	for _, option := range words[1:] {
		flags, ok := strings.CutPrefix(option, "flags=")
		if !ok {
			return false, command.ScriptError("ERR Unknown lua shebang option: %.100s", option)
		}
		for flag := range strings.SplitSeq(flags, ",") {
			switch flag {
			case "no-writes":
				readOnly = true
			case "", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys":
				// These have no effect.
			default:
				return false, command.ScriptError("ERR Unexpected flag in script shebang: %.100s", flag)
			}
		}
	}
	return readOnly, nil
}

// programs has compiled scripts by their source.
type programs struct {
	compiler
	known cache[*program]
}

func newPrograms() *programs {
	return &programs{compiler: newCompiler(), known: cache[*program]{limit: programBytes}}
}

func (ps *programs) get(t *task.Task, deadline time.Time, source []byte) (*program, error) {
	if p, ok := ps.known.get(source); ok {
		return p, nil
	}
	p, err := ps.compile(t, deadline, source)
	if err != nil {
		return nil, err
	}
	ps.known.add(string(source), p, p.Size)
	return p, nil
}
