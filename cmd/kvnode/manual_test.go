package main

import (
	"os"
	"regexp"
	"testing"

	"github.com/spf13/pflag"
)

func TestManualHasAnEntryForEachSetting(t *testing.T) {
	const manual = "docs/reference/settings.md"
	page, err := os.ReadFile("../../" + manual)
	if err != nil {
		t.Fatal(err)
	}
	// CONFIG_FILE is explained above the lists.
	documented := map[string]bool{"CONFIG_FILE": true}
	// An entry is a list item with the name, the default in parentheses if there is one, and a colon.
	entry := regexp.MustCompile("(?m)^- `([A-Z0-9_]+)`(?: \\(.+\\))?: ")
	for _, match := range entry.FindAllStringSubmatch(string(page), -1) {
		documented[match[1]] = true
	}

	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(config).register(flags)
	settings := map[string]bool{tokenSetting: true}
	flags.VisitAll(func(f *pflag.Flag) { settings[settingName(f.Name)] = true })
	for name := range settings {
		if !documented[name] {
			t.Errorf("%s has no entry for %s", manual, name)
		}
	}
	for name := range documented {
		if !settings[name] {
			t.Errorf("%s has an entry for %s, which is no setting", manual, name)
		}
	}
}
