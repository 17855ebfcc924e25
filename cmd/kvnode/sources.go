package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// tokenSetting has no flag.
const tokenSetting = "JOIN_TOKEN"

// settingName returns the environment variable of a flag.
func settingName(flag string) string {
	return strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// settingNames returns the environment variables of all settings.
func settingNames(flags *pflag.FlagSet) []string {
	names := []string{tokenSetting}
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" && f.Name != "version" {
			names = append(names, settingName(f.Name))
		}
	})
	return names
}

// sources says for each setting that is not the default where it comes from.
type sources map[string]string

// readConfig reads all settings into a new config. Like [fill], it continues after an error.
func readConfig(args []string, env environment) (*config, *pflag.FlagSet, error) {
	c := new(config)
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true // cobra reports them
	c.register(flags)
	var valueErr error
	syntaxErr := flags.ParseAll(args, func(f *pflag.Flag, value string) error {
		valueErr = cmp.Or(valueErr, flags.Set(f.Name, value))
		return nil
	})
	_, err := fill(c, flags, env)
	return c, flags, cmp.Or(syntaxErr, valueErr, err)
}

// fill sets the settings that are not on the command line from the environment, and the others from
// the file that CONFIG_FILE names. It returns the first error, but reads the remaining settings too,
// because LOG_FORMAT decides how that error is printed.
func fill(c *config, flags *pflag.FlagSet, env environment) (sources, error) {
	from := sources{}
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Changed {
			from[settingName(f.Name)] = "command line"
		}
	})
	var err error
	if file := cli.FromEnv(env.getenv, "CONFIG_FILE"); !flags.Changed("config-file") && file.Err != nil {
		err = usageError{fmt.Errorf("CONFIG_FILE: %w. If it is meant literally, use --config-file", file.Err)}
	} else if !flags.Changed("config-file") && file.Value != "" {
		c.ConfigFile, from["CONFIG_FILE"] = file.Value, "environment"
	}
	known := map[string]bool{tokenSetting: true}
	flags.VisitAll(func(f *pflag.Flag) { known[settingName(f.Name)] = f.Name != "config-file" })
	c.misspelled = env.misspellings(settingNames(flags))
	in := inputs{getenv: env.getenv, fileName: c.ConfigFile}
	if c.ConfigFile != "" {
		if in.file, err = readSettings(c.ConfigFile, known); err != nil {
			err = usageError{fmt.Errorf("CONFIG_FILE: %w", err)}
		}
	}
	dataDir, _ := in.read("DATA_DIR")
	if flags.Changed("data-dir") {
		dataDir = cli.Reading{Value: c.control.DataDir, Literal: c.control.DataDir}
	}
	dir := cmp.Or(dataDir.Value, defaultDataDir)
	c.stored = readStoredNode(dir)
	var earlyErr error
	c.early, earlyErr = checkEarlyRelease(dir, c.stored)
	if storedErr := cmp.Or(locateData(dataDir), earlyErr); err == nil && storedErr != nil {
		err = usageError{storedErr}
	}
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Changed || f.Name == "help" || f.Name == "version" || f.Name == "config-file" {
			return
		}
		name := settingName(f.Name)
		value, takeErr := from.take(name, in, c)
		err = cmp.Or(err, takeErr)
		if value == "" {
			return
		}
		if set := flags.Set(f.Name, value); set != nil {
			err = cmp.Or(err, notValid(f, value, set))
		}
	})
	if err != nil {
		return from, err
	}
	c.cleanAddresses()
	if c.JoinTokenFile != "" && from["JOIN_TOKEN_FILE"] != c.ConfigFile {
		delete(in.file, tokenSetting)
	}
	c.control.Token, err = from.take(tokenSetting, in, c)
	c.defaultToFirstNode(from)
	return from, err
}

// inputs are the environment and the settings file.
type inputs struct {
	getenv   func(string) string
	fileName string
	file     map[string]cli.Reading
}

// freeText are the settings that can have any text as their value.
var freeText = []string{"NODE_NAME", "ZONE", "CLUSTER_NAME", "DATA_DIR", "JOIN_TOKEN_FILE", "TLS_CERT_FILE", "TLS_KEY_FILE"}

// read returns a setting, and where it comes from.
func (in inputs) read(name string) (r cli.Reading, from string) {
	switch {
	case slices.Contains(freeText, name):
		r = cli.FromEnv(in.getenv, name)
	case name == tokenSetting:
		r = cli.TrimmedFromEnv(in.getenv, name)
	default:
		r = cli.WordFromEnv(in.getenv, name)
	}
	if r.Literal != "" {
		return r, "environment"
	}
	return in.file[name], in.fileName
}

// take returns the value of a setting, or "", and records where it comes from.
func (s sources) take(name string, in inputs, c *config) (string, error) {
	r, from := in.read(name)
	value, err := r.Value, r.Err
	if name == tokenSetting || name == "JOIN_TOKEN_FILE" || name == "ZONE" { // nothing else would notice another value
		value, err = c.valueOf(r)
	}
	switch {
	case errors.Is(err, errEarlyNode):
		return "", usageError{fmt.Errorf("%s: %w", name, err)}
	case err != nil:
		return "", usageError{fmt.Errorf("%s: %w. If it is meant literally, %s", name, err, howToQuote(name))}
	case value != "":
		s[name] = from
	}
	return value, nil
}

// howToQuote says how a setting can have any text as its value.
func howToQuote(name string) string {
	const inFile = "put it in single quotes in CONFIG_FILE"
	if name == tokenSetting {
		return inFile
	}
	return "use --" + strings.ToLower(strings.ReplaceAll(name, "_", "-")) + ", or " + inFile
}

// readSettings reads a file with lines like NODE_ID=node-1. With the error for the first bad
// line, it returns the settings of the good lines.
func readSettings(file string, known map[string]bool) (map[string]cli.Reading, error) {
	text, err := cli.ReadSettings(file)
	if err != nil {
		return nil, err
	}
	settings := map[string]cli.Reading{}
	for e := range cli.Entries(text, func(name string) bool { return known[settingName(name)] }) {
		name := settingName(e.Name)
		var lineErr error
		switch before := settings[name]; {
		case !mayShow(e.Name, known):
			lineErr = fmt.Errorf("%s:%d: the line is not like NAME=value with the name of a setting: correct it, or begin it with #", file, e.Line)
		case !e.Assigns:
			lineErr = fmt.Errorf("%s:%d: %q is not like NAME=value", file, e.Line, e.Name)
		case !known[name]:
			lineErr = fmt.Errorf("%s:%d: there is no setting %s: %s", file, e.Line, e.Name, fixUnknown(name, known))
		case before.Err != nil || before.Value != "" && before.Value != e.Value:
			lineErr = fmt.Errorf("%s:%d: %s is there twice, with different values: keep one of them", file, e.Line, name)
		}
		if lineErr != nil {
			err = cmp.Or(err, lineErr)
			continue
		}
		if e.Err != nil {
			e.Err = fmt.Errorf("%s:%d: %w", file, e.Line, e.Err)
		}
		settings[name] = e.Reading
	}
	return settings, err
}

// likeName matches words that are too short for a token, and capitals with underscores, as in MAX_P99.
var likeName = regexp.MustCompile(`^([\w-]{1,15}|[A-Z]{1,15}\d{0,2}(_[A-Z]{1,15}\d{0,2}){1,5})$`)

// mayShow reports whether an error can repeat a wrong name. Other text may contain a token.
func mayShow(name string, known map[string]bool) bool {
	return likeName.MatchString(name) || known[settingName(name)]
}

// fixUnknown says what to do about a name that is no setting. It suggests only a near miss,
// because the value of a removed setting could do harm in another one.
func fixUnknown(name string, known map[string]bool) string {
	if meant := meantSetting(name, slices.Sorted(maps.Keys(known))); meant != "" {
		return "did you mean " + meant + "?"
	}
	return "remove the line, or use a name that \"kvnode config\" lists"
}

// defaultText matches the default that a usage text names, for settings whose zero value selects it.
var defaultText = regexp.MustCompile(`\(default:? (.*)\)$`)

// print lists all settings.
func (s sources) print(w io.Writer, flags *pflag.FlagSet) error {
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(tw, "SETTING\tVALUE\tFROM")
	if from := s[tokenSetting]; from != "" {
		fmt.Fprintf(tw, "%s\t(secret)\t%s\n", tokenSetting, from)
	}
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" && f.Name != "version" {
			value, from := f.Value.String(), s[settingName(f.Name)]
			if text := defaultText.FindStringSubmatch(f.Usage); from == "" && text != nil {
				value = strings.Trim(text[1], `"`)
			}
			if strings.ContainsFunc(value, unicode.IsControl) {
				value = strconv.Quote(value)
			}
			fmt.Fprintf(tw, "%s\t%s\t%s\n", settingName(f.Name), value, cmp.Or(from, "default"))
		}
	})
	return tw.Flush()
}

// notValid returns the error for a value that a flag does not accept.
func notValid(f *pflag.Flag, value string, err error) error {
	use := errors.Unwrap(err)
	if f.Name == "log-level" {
		use = errors.New("use debug, info, warn or error")
	}
	return usageError{fmt.Errorf("%s: %q is not valid: %w", settingName(f.Name), value, use)}
}
