package cli

import (
	"os/exec"
	"strings"
	"testing"
)

func TestAShellReadsTheSameWordsBack(t *testing.T) {
	words := []string{"user:1", "-1", "", "two words", "it's", "$HOME", "`date`", "a*", "~", "=ls", "#", `\`, "é", "a\nb", "\x1b[2J'!", "\xffa", "txt\u202e.exe"}
	line := ShellLine(words...)
	if !isPrintable(line) || !strings.HasPrefix(line, "user:1 -1 '' 'two words' ") {
		t.Errorf("the line is %q", line)
	}
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	got, err := exec.CommandContext(t.Context(), "bash", "-c", `printf '%s\0' `+line).Output()
	if want := strings.Join(words, "\x00") + "\x00"; err != nil || string(got) != want {
		t.Errorf("bash reads %q and %v, want %q", got, err, want)
	}
}
