package conformance_test

import (
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
)

// Random lines get the same replies from the store as from Redis, and end the connection in the
// same cases.
func TestInlineCommandsAgainstRedis(t *testing.T) {
	t.Parallel()
	theirs := startRedis(t)
	ours := testworld.Start(t, testworld.OnLoopback(t)).RedisAddr
	random := rand.New(rand.NewPCG(*fuzzSeed, 0))
	echoed := 0
	rounds := *fuzzRounds / 6
	for range rounds {
		line := randomLine(random)
		got := answersToLine(t, ours, line)
		want := answersToLine(t, theirs, line)
		if got != want {
			t.Fatalf("with -seed %d, %.200q:\n store %.200q\n Redis %.200q", *fuzzSeed, line, got, want)
		}
		if strings.HasPrefix(want, "$") {
			echoed++
		}
	}
	if echoed < rounds/10 {
		t.Errorf("only %d of %d lines were valid commands", echoed, rounds)
	}
}

// randomLine returns ECHO, or an unknown command, whose error quotes all arguments.
func randomLine(random *rand.Rand) string {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	line := pick("", "", " ", "\t", "\f", "\r\n", "\n") + pick("ECHO", "ECHO", `"ECHO"`, `ec'ho'`, "NONE")
	for range 1 + random.IntN(4)/3 {
		quote := pick(`"`, `"`, `'`, "")
		line += pick(" ", " ", "\t", "\r", " \v ") + pick("", "", "k:") + quote
		for range random.IntN(6) {
			line += pick("a", "F", "x", "4", "é", "\xff", "\xa0", "*", "$", " ", "\t", "\r", "\v", "\f", `"`, `'`,
				`\`, `\\`, `\"`, `\'`, `\n`, `\r`, `\t`, `\b`, `\a`, `\x`, `\x4`, `\x41`, `\xfE`, `\x00`)
		}
		if random.IntN(50) == 0 {
			line += strings.Repeat("long", random.IntN(16_000))
		}
		line += quote
	}
	return line + pick("\n", "\r\n", " \r\n", "\r\r\n", "\v\n")
}

// answersToLine returns all that a server sends for a line and a PING after it.
func answersToLine(t *testing.T, addr, line string) string {
	conn, err := net.Dial("tcp", addr)
	must(t, err)
	defer conn.Close()
	must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err = io.WriteString(conn, line+"PING\r\n")
	must(t, err)
	_ = conn.(*net.TCPConn).CloseWrite() // after an error, the server may have reset the connection
	answers, _ := io.ReadAll(conn)       // the answers arrive before a reset
	return string(answers)
}
