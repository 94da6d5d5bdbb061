package timestamp

import (
	"errors"
	"testing"
	"time"
	_ "time/tzdata" // the host may have no zone database
)

func TestSpellings(t *testing.T) {
	at := time.Date(2031, 3, 4, 13, 1, 30, 0, time.UTC)
	for after, texts := range map[time.Duration][]string{
		0: {
			"2031-03-04T13:01:30Z", "2031-03-04t13:01:30z", " 2031-03-04 13:01:30Z ", "20310304T130130Z", "20310304T140130+0100",
			"2031-03-04 13:01:30+00:00", "2031-03-04T08:01:30-0500", "2031-03-04 14:01:30 UTC+01:00", // Python
			"2031-03-04 13:01:30+00", "2031-03-04 10:01:30-03", "2031-03-04 18:54:58+05:53:28", "Tue Mar 04 13:01:30 2031 UTC", // Postgres
			"Tue Mar 04 2031 14:01:30 GMT+0100 (Mitteleuropäische Normalzeit)", "Tue, 04 Mar 2031 13:01:30 GMT", // JavaScript
			"Tue Mar 04 2031 09:31:30 GMT-0330 (GMT-03:30)", "2031-03-04T14:01:30+01:00[Europe/Paris]",
			"2031-03-04 13:01:30 +0000 UTC", "2031-03-04 18:31:30 +0530 IST m=+3600.000012", "2031-03-04 10:01:30 -0300 -03", // Go
			"2031-03-05T02:01:30+13:00", "Tue, 04 Mar 2031 05:01:30 -0800", "Tue Mar  4 13:01:30 UTC 2031", // date
			"Tue Mar  4 01:01:30 PM UTC 2031", "Tue 04 Mar 2031 01:01:30 PM UTC", "Wed Mar 5 12:01:30 AM +11 2031",
			"2031-03-04 13:01:30 UTC", "2031/03/04 13:01:30 +0000", "Tue, 04-Mar-2031 13:01:30 GMT",
		},
		250 * time.Millisecond: {
			"2031-03-04T13:01:30.250Z", "2031-03-04 13:01:30.250000+00:00", "2031-03-04 13:01:30.25+00",
			"2031-03-04 13:01:30.25 +0000 UTC", "2031-03-04 13:01:30,250000000+00:00",
		},
		-30 * time.Second: {"2031-03-04T14:01+01:00"},
	} {
		for _, text := range texts {
			for _, local := range []*time.Location{nil, time.FixedZone("", 7200)} {
				if got, err := Parse(text, local); err != nil || !got.Equal(at.Add(after)) {
					t.Errorf("Parse(%q) = %v, %v; want %v", text, got, err, at.Add(after))
				}
			}
		}
	}
}

func TestRejections(t *testing.T) {
	for want, texts := range map[error][]string{
		ErrNoZone:       {"2031-03-04 13:01:30", "2031-03-04T13:01:30.250000", "Tue Mar  4 13:01:30 2031", "2031-03-04 1:01 PM"},
		errDateOrder:    {"03/04/2031 13:01:30 UTC", "3/4/2031, 1:01:30 PM", "04.03.2031", "31-03-04 13:01:30Z"},
		errDateOnly:     {"2031-03-04", "Tue Mar 04 2031"},
		errAbbreviation: {"2031-03-04 13:01:30 CST", "Tue Mar  4 13:01:30 IST 2031", "2031-03-04 13:01:30 UTC+01", "2031-03-04T13:01:30[Asia/Tokyo]", "2031-03-04 11:01:30 AMT"},
		ErrSyntax: {
			"", "tomorrow", "13:01:30Z", "0000-00-00 00:00:00", "2031-02-30 13:01:30Z", "2031-03-04 25:01:30Z", "2031-03-04 13:01:30 PM UTC",
			"2031-03-04 13:01:30+25", "2031-03-04 13:01:30+01:60", "2031-03-04 13:01:30 0100", "2031-03-04 13:01:3Z", "Mar 4 13:01:30 UTC",
		},
	} {
		for _, text := range texts {
			if got, err := Parse(text, nil); !errors.Is(err, want) {
				t.Errorf("Parse(%q) = %v, %v; want the error %q", text, got, err, want)
			}
		}
	}
}

func TestLocalTimes(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"2031-03-30 01:59:59": "00:59:59", "2031-03-30 02:30:00": "", "2031-03-30 03:00:00": "01:00:00",
		"2031-10-26 01:59:59": "23:59:59", "2031-10-26 02:30:00": "", "2031-10-26 03:00:00": "02:00:00",
	} {
		got, err := Parse(text, berlin)
		if want == "" && !errors.Is(err, errClockChange) || want != "" && (err != nil || got.UTC().Format(time.TimeOnly) != want) {
			t.Errorf("Parse(%q) = %v, %v; want %q", text, got, err, want)
		}
	}
}
