package main

import (
	"regexp"
	"strings"
	"testing"
)

// shown returns the value that kvnode config prints for a setting, and its warnings.
func shown(t *testing.T, env environment, name string, args ...string) (value, warnings string) {
	t.Helper()
	var stdout, stderr output
	if code := run(t.Context(), append([]string{"config"}, args...), env, &stdout, &stderr); code != exitOK {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}
	return regexp.MustCompile(`(?m)^` + name + ` +(.*?)   `).FindStringSubmatch(stdout.String())[1], stderr.String()
}

// eachSource calls check with a setting as a variable, in a file, and as a flag.
func eachSource(t *testing.T, env environment, name, text string, check func(env environment, args ...string)) {
	t.Helper()
	check(env.with(name, text))
	check(env.with(name, "", "CONFIG_FILE", settingsFile(t, name+"="+text)))
	check(env, "--"+strings.ToLower(strings.ReplaceAll(name, "_", "-"))+"="+text)
}

func TestValuesAsPeopleTypeThem(t *testing.T) {
	env := valid(t)
	for _, tc := range []struct{ name, text, want string }{
		{"PARTITION_COUNT", "010", "10"},
		{"WEIGHT", "08", "8"},
		{"LOG_RETAIN_BYTES", "1.5GiB", "1610612736"},
		{"MEMORY_BUDGET", "256MiB", "268435456"},
		{"MIGRATION_BYTES_PER_SECOND", "32MiB", "33554432"},
		{"SCRUB_BYTES_PER_SECOND", "32 MB", "32000000"},
		{"ALLOW_FLUSH", "Yes", "true"},
		{"SLOW_REQUEST", "500 ms", "500ms"},
		{"JOIN_ADDR", "http://a:1/, HTTPS://b:2 c:3", "a:1,b:2,c:3"},
		{"HTTP_ADDR", " http://127.0.0.1:8080/", "127.0.0.1:8080"},
		{"RESP_ADDR", "redis://127.0.0.1:6379", "127.0.0.1:6379"},
		{"ADVERTISE_ADDR", "http://kv-1/", "kv-1"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			eachSource(t, env, tc.name, tc.text, func(env environment, args ...string) {
				if got, _ := shown(t, env, tc.name, args...); got != tc.want {
					t.Errorf("%q is %q, want %q", tc.text, got, tc.want)
				}
			})
		})
	}
}

func TestFormsOfEnvFiles(t *testing.T) {
	env := valid(t)
	for content, want := range map[string]string{
		"export\tZONE = a":                  "a",
		`declare -x ZONE="a"`:               "a",
		"#!/bin/sh\nset -a\nZONE=a\nset +a": "a",
		"ZONE=a\nexport ZONE WEIGHT":        "a",
		"ZONE: a=b":                         "a=b",
		"'zone'=a: b":                       "a: b",
		"ZONE=\nZONE=a\nZONE='a'":           "a",
		`ZONE="a\" # \\ \$b \q" # c`:        `a" # \ $b \q`,
		`ZONE='a'\''b\'c\\d'`:               `a'b'c\\d`,
		`ZONE=a$B$$\\`:                      `a$B$$\\`,
		"ZONE=\"a\n\nb\" # c\nWEIGHT=2":     `"a\n\nb"`,
		"ZONE=a,\\\r\nb,\\\r\nc":            "a,b,c",
		"ZONE=\"a,\\\nb\"":                  "a,b",
		"ZONE=a\\\nWEIGHT=2":                `a\`,
	} {
		t.Run("", func(t *testing.T) {
			if got, _ := shown(t, env.with("CONFIG_FILE", settingsFile(t, content)), "ZONE"); got != want {
				t.Errorf("%q is %q, want %q", content, got, want)
			}
		})
	}
	wantRefusal(t, env.with("CONFIG_FILE", settingsFile(t, `ZONE="a`, `NODE_NAME="b"`)), nil, exitUsage, "kvnode.conf:1", "quotes")
}

func TestOnlyAnExistingNodeUsesADirectoryNamedTilde(t *testing.T) {
	t.Chdir(t.TempDir())
	env := valid(t)
	for _, name := range []string{"DATA_DIR", "JOIN_TOKEN_FILE"} {
		for _, path := range []string{"~/data", "s3://bucket/data", "$home/data"} {
			wantRefusal(t, env.with(name, path), nil, exitUsage, name, path)
		}
	}
	_, stop := start(t, env.with("DATA_DIR", "./~/data"))
	stop()
	if got, warnings := shown(t, env.with("DATA_DIR", "~/data"), "DATA_DIR"); got != "~/data" || !strings.Contains(warnings, "DATA_DIR") {
		t.Errorf("DATA_DIR is %q, with the warnings %q", got, warnings)
	}
}

func TestConfigPrintsTheTableAndWritesNothing(t *testing.T) {
	env := valid(t).with("ANONYMOUS", "no") // a start would create a token
	for weight, want := range map[string]int{"5": exitOK, "5000": exitUsage} {
		var stdout, stderr output
		if code := run(t.Context(), []string{"config"}, env.with("WEIGHT", weight), &stdout, &stderr); code != want || !strings.Contains(stdout.String(), "WEIGHT") {
			t.Errorf("WEIGHT=%s: exit code %d:\n%s%s", weight, code, &stdout, &stderr)
		}
	}
	if exists(env["DATA_DIR"]) {
		t.Error("the data directory was created")
	}
}
