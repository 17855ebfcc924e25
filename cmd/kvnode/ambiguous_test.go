package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// wantRejected checks that kvnode config rejects the settings, with these words and without the token.
func wantRejected(t *testing.T, env environment, words ...string) {
	t.Helper()
	var said output
	code := run(t.Context(), []string{"config"}, env, &said, &said)
	if code != exitUsage || strings.Contains(said.String(), secret) {
		t.Errorf("%v: exit code %d: %s", env, code, &said)
		return
	}
	for _, word := range words {
		if !strings.Contains(said.String(), word) {
			t.Errorf("%v: the error lacks %q: %s", env, word, &said)
		}
	}
}

// storeNode makes a directory look like that of a node whose cluster uses a protocol version.
func storeNode(t *testing.T, dir, protocol string) {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o700))
	content := `{"format":` + protocol + `,"node_id":"n1","store":"s","cluster_uuid":"u","protocol":` + protocol + `}`
	must(t, os.WriteFile(filepath.Join(dir, "clusterkit.json"), []byte(content), 0o600))
}

func TestAmbiguousVariablesAreRejected(t *testing.T) {
	env := valid(t)
	_, flags, _ := readConfig(nil, env)
	for _, name := range settingNames(flags) {
		for _, text := range []string{"${OTHER}", "1 ZONE=a"} {
			wantRejected(t, env.with(name, text), name+": ", "ambiguous")
		}
	}
	for _, name := range append([]string{"JOIN_TOKEN", "CONFIG_FILE"}, freeText...) {
		for _, text := range []string{"1 #a", "1 # fast disk", "# none yet", `"1"`, "'1'"} {
			wantRejected(t, env.with(name, text), name+": ", "ambiguous")
		}
	}
	for _, name := range []string{"DATA_DIR", "ZONE", "CLUSTER_NAME", "JOIN_TOKEN_FILE", "CONFIG_FILE"} {
		wantRejected(t, env.with(name, "a "), name+": ", "whitespace")
	}
	wantRejected(t, env.with("JOIN_TOKEN", secret+" # new"), "JOIN_TOKEN: ", "comment")
	wantRejected(t, env.with("ZONE", "a# left", "INVOCATION_ID", "1"), "ZONE: ", "comment")
}

func TestNumbersAndAddressesMayHaveACommentOrQuotes(t *testing.T) {
	cfg, _, err := readConfig(nil, valid(t).with("WEIGHT", "2 # large disk", "RESP_ADDR", `":6379"`, "MIN_IN_SYNC", "# none yet"))
	must(t, err)
	if cfg.control.Weight != 2 || cfg.store.RedisAddr != ":6379" || cfg.control.Config.MinInSync != 0 {
		t.Errorf("the settings are %d, %q and %d", cfg.control.Weight, cfg.store.RedisAddr, cfg.control.Config.MinInSync)
	}
}

func TestOtherVariablesAndAllFlagsAreLiteral(t *testing.T) {
	env := valid(t)
	for _, text := range []string{"Server #1", "a#b", "#a", "C# rack", "Ann's", `"a`, `a\\b`, "pa$$word"} {
		if got, _ := shown(t, env.with("ZONE", text), "ZONE"); got != text {
			t.Errorf("ZONE=%s is %q", text, got)
		}
	}
	for _, text := range []string{"rack #a", `"a"`, "${RACK}"} {
		if got, _ := shown(t, env.with("ZONE", text), "ZONE", "--zone", text); got != text {
			t.Errorf("--zone %s is %q", text, got)
		}
	}
	cfg, _, err := readConfig(nil, env.with("JOIN_TOKEN", secret+"\n", "WEIGHT", "2\r"))
	if err != nil || cfg.control.Token != secret || cfg.control.Weight != 2 {
		t.Errorf("with line ends, the token is %q and the weight %d: %v", cfg.control.Token, cfg.control.Weight, err)
	}
}

func TestAmbiguousDataDirNamesTheDirectoryWithTheData(t *testing.T) {
	for _, suffix := range []string{"", " #a"} {
		dir := filepath.Join(t.TempDir(), "disk")
		storeNode(t, dir+suffix, "6")
		wantRejected(t, valid(t).with("DATA_DIR", dir+" #a"), `data is in "`+dir+suffix+`"`)
	}
}

func TestNodeDoesNotStartWithoutTheValuesOfAnEarlyRelease(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "disk")
	storeNode(t, dir+" # fast", "6")
	wantRejected(t, valid(t).with("DATA_DIR", "", "CONFIG_FILE", settingsFile(t, "DATA_DIR="+dir+" # fast")), `data is in "`+dir+` # fast"`)

	storeNode(t, dir, "1")
	env := valid(t).with("DATA_DIR", dir)
	wantRejected(t, env.with("CONFIG_FILE", settingsFile(t, "JOIN_TOKEN="+secret+" # new")), "JOIN_TOKEN: ", "before 0.2.0")
	wantRejected(t, env.with("JOIN_TOKEN_FILE", settingsFile(t, placeholder, secret)), "JOIN_TOKEN_FILE: ", "before 0.2.0")
	wantRejected(t, env.with("JOIN_TOKEN", secret+" # new"), "JOIN_TOKEN: ", "before 0.2.0")
	cfg, _, err := readConfig(nil, env.with("CONFIG_FILE", settingsFile(t, `JOIN_TOKEN="`+placeholder+`"`)))
	if err != nil || cfg.control.Token != placeholder {
		t.Errorf("in quotes, the token is %q: %v", cfg.control.Token, err)
	}

	record := filepath.Join(dir, "literal-settings")
	must(t, os.WriteFile(record, []byte("syntax-2\n"), 0o600))
	cfg, _, err = readConfig(nil, env.with("CONFIG_FILE", settingsFile(t, "JOIN_TOKEN="+secret+" # new")))
	if err != nil || cfg.control.Token != secret {
		t.Errorf("after a release that kept no value, the token is %q: %v", cfg.control.Token, err)
	}
	must(t, os.WriteFile(record, []byte("syntax-2\n"+strings.Repeat("ab", 32)), 0o600))
	wantRejected(t, env, "delete "+record)
}

func TestShellSyntaxInTheFileIsRejectedUnlessQuoted(t *testing.T) {
	env := valid(t)
	for _, text := range []string{"${RACK}", "$RACK", "`rack`", "a JOIN_TOKEN=" + secret, `a \`, "#" + secret} {
		wantRejected(t, env.with("CONFIG_FILE", settingsFile(t, "ZONE="+text)), "ZONE: ", "kvnode.conf:1", "single quotes")
		if got, _ := shown(t, env.with("CONFIG_FILE", settingsFile(t, "ZONE='"+text+"'")), "ZONE"); got != text {
			t.Errorf("%q in single quotes is %q", text, got)
		}
	}
}

func TestFilesInAnotherEncodingAreRejected(t *testing.T) {
	env := valid(t)
	wantRejected(t, env.with("CONFIG_FILE", settingsFile(t, "WEIGHT=2", "ZONE=\xa3\xf3d\x9f")), "line 2", "UTF-8")
	wantRejected(t, env.with("JOIN_TOKEN_FILE", settingsFile(t, secret+"\xa3")), "line 1", "UTF-8")
	if got, _ := shown(t, env.with("CONFIG_FILE", settingsFile(t, "\xff\xfeZ\x00O\x00N\x00E\x00=\x00\x41\x01")), "ZONE"); got != "Ł" {
		t.Errorf("UTF-16 gives %q", got)
	}
}

func TestInsecureDoesNotOverrideAuthentication(t *testing.T) {
	wantRejected(t, valid(t).with("INSECURE", "true", "ANONYMOUS", "false"), "INSECURE", "ANONYMOUS=false")
}
