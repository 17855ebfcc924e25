package cli

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func berlinAt(t *testing.T, wall string) time.Time {
	t.Helper()
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now, err := time.ParseInLocation(time.DateTime, wall, berlin)
	if err != nil {
		t.Fatal(err)
	}
	return now
}

func TestTimesAsPeopleTypeThem(t *testing.T) {
	now := berlinAt(t, "2027-01-10 15:00:00")
	for want, texts := range map[string][]string{
		"2027-01-10T13:30:00Z": {
			"14:30", " 14:30:00 ", "2:30pm", "2:30 PM", "today 14:30", "Today at 14:30", "14:30 CET", "13:30 UTC", "13:30Z", "13:30 GMT",
			"2027-01-10 14:30", "2027-01-10T14:30", "2027/1/10 14:30", "2027-01-10, 14:30", "2027-01-10\u00a014:30",
			"2027-01-10T13:30:00Z", "2027-01-10T14:30:00+01:00", "2027-01-10 08:30:00-0500", "2027-01-10 19:00 +05:30", "2027-01-10 15:30+02",
			"2027-01-10 15:30 UTC+02:00", "2027-01-10 14:30:00 +0100 CET", "2027-01-10 13:30:00 +0000 UTC",
			"Jan 10 14:30:00", "14:30 today", "Sun Jan 10 14:30:00 CET 2027", "Sun Jan 10 01:30:00 PM UTC 2027", "Sun Jan 10 16:30:00 +03 2027", "1799587800", "@1799587800",
			"30m ago", "30 minutes ago", "30 min ago", "1800 secs ago", "0.5 hours ago", "-30m", "30m",
		},
		"2027-01-10T13:30:05.25Z": {"14:30:05.25", "2027-01-10T14:30:05,250+01:00", "2027-01-10T13:30:05.250000000Z", "1799587805.25"},
		"2027-01-10T12:30:00Z":    {"1h30m ago", "1 hour 30 minutes ago"},
		"2027-01-10T08:30:00Z":    {"9:30", "09:30", "9:30am"}, // 21:30 is still to come
		"2027-01-09T14:00:00Z":    {"yesterday 3pm", "yesterday 15:00", "1 day ago", "1d"},
		"2027-01-09T23:05:00Z":    {"0:05", "12:05am"},
		"2027-01-03T13:30:00Z":    {"Sun Jan  3 14:30:00 CET 2027"},
		"2026-10-25T00:30:00Z":    {"2026-10-25 02:30 CEST", "2026-10-25 02:30+02:00"},
		"2026-10-25T01:30:00Z":    {"2026-10-25 02:30 CET"},
	} {
		for _, text := range texts {
			got, _, err := ParsePastTime(text, now)
			if err != nil || got.UTC().Format(time.RFC3339Nano) != want {
				t.Errorf("%q: %v, %v; want %s", text, got.UTC(), err, want)
			}
		}
	}
}

func TestATimeWithTwoReadingsIsAnError(t *testing.T) {
	now := berlinAt(t, "2027-01-10 15:00:00")
	for want, texts := range map[string][]string{
		"order of day and month":                                 {"01/02/2027 14:30", "1.2.2027 14:30", "01-02-27", "01/02 14:30"},
		"start or the end of the day":                            {"2027-01-09", "yesterday", "today"},
		"write 02:30 or 2:30pm":                                  {"2:30", "yesterday 2:30"},
		"2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00": {"2026-10-25 02:30"},
		"skipped that time":                                      {"2026-03-29 02:30"},
		"not the local time zone":                                {"14:30 CST", "2027-01-10 14:30 IST", "14:30 CEST"},
		"in the future":                                          {"23:50", "14:30 UTC", "2072-01-10 14:30"},
		"no such date":                                           {"2026-02-30 10:00", "25:00", "14:30pm", "14:61"},
		"is no time zone":                                        {"14:30+99:00"},
		"use a time like":                                        {"", "14", "1430", "noon", "last week", "0", "5 months ago", "1799587800000", "9999999999", "--prefix", "ago"},
	} {
		for _, text := range texts {
			if got, _, err := ParsePastTime(text, now); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: %v, %v; want an error with %q", text, got, err, want)
			}
		}
	}
}
