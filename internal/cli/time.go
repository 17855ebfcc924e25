package cli

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// clockTolerance is how far in the future a past time may be, because clocks differ.
const clockTolerance = time.Minute

var errTime = errors.New(`use a time like 14:30, "yesterday 2:30pm", "2027-01-10 14:30:05", 2027-01-10T14:30:05+01:00 or "10m ago"`)

var (
	unixSeconds = regexp.MustCompile(`^@?(\d{10}(?:\.\d{1,9})?)$`)
	unitWord    = regexp.MustCompile(`(sec|min|h|d)(?:ond|ute|our|r|ay)?s?\b`)
	// dateAndTime has the groups date, time, half of the day, and zone.
	dateAndTime = regexp.MustCompile(`^(?:(\d{4}[-/]\d\d?[-/]\d\d?|today|yesterday)(?:t|_|,? (?:at )?|$))?` +
		`(\d\d?(?::\d\d(?::\d\d(?:[.,]\d+)?)?)?)? ?([ap]m)? ?(z|[a-z]{3,5}|(?:utc|gmt)?[+-]\d\d(?::?\d\d)?(?: [a-z]+)?)?$`)
	// otherDate matches a date that begins with the day or the month.
	otherDate = regexp.MustCompile(`^\d\d?[-/.]\d\d?\b`)
	// namedMonth matches the times of date and journalctl, such as "sun jan 10 14:30:05 cet 2027" and "jan 10 14:30:05".
	namedMonth = regexp.MustCompile(`^(?:[a-z]{3} )?([a-z]{3} \d\d?),? (.+?)(?: (\d{4}))?$`)
	dayLast    = regexp.MustCompile(`^(.+) (today|yesterday)$`)
)

// ParsePastTime reads a time as people type it. A time without a date is on the day of now, and one without
// a zone is in the zone of now. isRelative is set if the text is a duration before now.
//
// It returns an error for a text with two readings, and for a time in the future.
func ParsePastTime(text string, now time.Time) (t time.Time, isRelative bool, err error) {
	text = strings.ToLower(strings.Join(strings.Fields(text), " "))
	if ago, ok := parseAgo(text); ok {
		return now.Add(-ago), true, nil
	}
	if match := unixSeconds.FindStringSubmatch(text); match != nil {
		sinceEpoch, err := time.ParseDuration(match[1] + "s")
		if err != nil {
			return t, false, errTime
		}
		t = time.Unix(0, 0).Add(sinceEpoch)
	} else if t, err = parseCalendarTime(text, now); err != nil {
		return t, false, err
	}
	if t.Sub(now) > clockTolerance {
		return t, false, fmt.Errorf("that is in the future, because it is %s now: add the date, or the time zone", now.Format(time.RFC3339))
	}
	return t, false, nil
}

// parseAgo reads "10m ago", "10 minutes ago", "-10m" and "10m".
func parseAgo(text string) (time.Duration, bool) {
	text = strings.TrimPrefix(strings.TrimSuffix(text, " ago"), "-")
	text = unitWord.ReplaceAllStringFunc(text, func(word string) string { return word[:1] })
	ago, err := ParseDuration(text)
	return ago, err == nil && ago > 0
}

func parseCalendarTime(text string, now time.Time) (time.Time, error) {
	text = dayLast.ReplaceAllString(text, "$2 $1")
	if match := namedMonth.FindStringSubmatch(text); match != nil {
		day, err := time.Parse("Jan 2 2006", match[1]+" "+cmp.Or(match[3], now.Format("2006")))
		if err != nil {
			return day, errTime
		}
		text = day.Format(time.DateOnly) + " " + match[2]
	}
	match := dateAndTime.FindStringSubmatch(text)
	switch {
	case match == nil && otherDate.MatchString(text):
		return time.Time{}, errors.New("the order of day and month is ambiguous: write the date like 2027-01-10")
	case match == nil || match[1] == "" && match[2] == "":
		return time.Time{}, errTime
	case match[2] == "":
		return time.Time{}, errors.New("that may be the start or the end of the day: add a time, such as 00:00 or 23:59:59")
	}
	date, clock, half, zoneName := match[1], match[2], match[3], match[4]
	zone, err := parseZone(zoneName, now.Location())
	if err != nil {
		return time.Time{}, err
	}
	wall, err := parseWallTime(date, clock, half, now.In(zone))
	if err != nil {
		return wall, err
	}
	t, err := inZone(wall, zone, zoneName)
	mayBeAfternoon := half == "" && strings.Index(clock, ":") == 1 && t.Add(12*time.Hour).Before(now)
	if err == nil && mayBeAfternoon && wall.Hour() > 0 {
		return t, fmt.Errorf("that may be in the morning or the afternoon: write 0%s or %spm", clock, clock)
	}
	return t, err
}

var zoneOffset = regexp.MustCompile(`([+-])(\d\d):?(\d\d)?`)

// parseZone returns local for no name, and for an abbreviation such as CET, which [inZone] checks.
func parseZone(name string, local *time.Location) (*time.Location, error) {
	if name == "z" || name == "utc" || name == "gmt" {
		return time.UTC, nil
	}
	match := zoneOffset.FindStringSubmatch(name)
	if match == nil {
		return local, nil
	}
	t, err := time.Parse("-0700", match[1]+match[2]+cmp.Or(match[3], "00"))
	if err != nil {
		return nil, fmt.Errorf("%s is no time zone: use an offset like +01:00", name)
	}
	_, offset := t.Zone()
	return time.FixedZone(strings.ToUpper(name), offset), nil
}

// parseWallTime returns what a clock and a calendar show, as a time in UTC.
func parseWallTime(date, clock, half string, now time.Time) (time.Time, error) {
	switch date {
	case "", "today":
		date = now.Format(time.DateOnly)
	case "yesterday":
		date = now.AddDate(0, 0, -1).Format(time.DateOnly)
	}
	colons := strings.Count(clock, ":")
	layout := []string{"15", "15:04", "15:04:05"}[colons]
	if half != "" {
		layout = strings.Replace(layout, "15", "3", 1) + "pm"
	} else if colons == 0 {
		return time.Time{}, errTime
	}
	wall, err := time.Parse("2006-1-2 "+layout, strings.ReplaceAll(date, "/", "-")+" "+clock+half)
	if err != nil {
		return wall, fmt.Errorf("there is no such date or time: %w", errTime)
	}
	return wall, nil
}

// inZone returns the one time at which the clocks of a zone show wall. If they change, there may be none or
// two. A name, unless it is empty, must be that of the zone at the time.
func inZone(wall time.Time, zone *time.Location, name string) (time.Time, error) {
	const day = 24 * time.Hour
	var readings []time.Time
	for _, near := range []time.Time{wall.Add(-day), wall.Add(day)} {
		_, offset := near.In(zone).Zone()
		t := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		actualName, actualOffset := t.Zone()
		isNamed := name == "" || zone == time.UTC && (name == "z" || name == "gmt") || strings.EqualFold(name, actualName)
		if actualOffset == offset && isNamed && !slices.ContainsFunc(readings, t.Equal) {
			readings = append(readings, t)
		}
	}
	switch {
	case len(readings) == 1:
		return readings[0], nil
	case len(readings) == 2:
		return wall, fmt.Errorf("the clocks showed that time twice: use %s or %s", readings[0].Format(time.RFC3339), readings[1].Format(time.RFC3339))
	case name != "":
		return wall, fmt.Errorf("%s is not the local time zone, and may stand for several: use an offset like +01:00, or UTC", strings.ToUpper(name))
	default:
		return wall, errors.New("the clocks skipped that time: add an offset like +01:00")
	}
}
