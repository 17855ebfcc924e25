package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestManualHasARowForEachSetting(t *testing.T) {
	const manual = "docs/reference/settings.md"
	page, err := os.ReadFile("../../" + manual)
	if err != nil {
		t.Fatal(err)
	}
	// CONFIG_FILE is explained above the tables.
	documented := map[string]bool{"CONFIG_FILE": true}
	settingInText := regexp.MustCompile("`([A-Z0-9_]+)`")
	tables, _, _ := strings.Cut(string(page), "## Numbers, sizes and addresses")
	for line := range strings.Lines(tables) {
		row, isRow := strings.CutPrefix(line, "|")
		if !isRow {
			continue
		}
		firstCell, _, _ := strings.Cut(row, "|")
		for _, match := range settingInText.FindAllStringSubmatch(firstCell, -1) {
			documented[match[1]] = true
		}
	}

	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(config).register(flags)
	settings := map[string]bool{tokenSetting: true}
	flags.VisitAll(func(f *pflag.Flag) { settings[settingName(f.Name)] = true })
	for name := range settings {
		if !documented[name] {
			t.Errorf("%s has no row for %s", manual, name)
		}
	}
	for name := range documented {
		if !settings[name] {
			t.Errorf("%s has a row for %s, which is no setting", manual, name)
		}
	}
}
