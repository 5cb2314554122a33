// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
)

// checkClock compares this machine's time with the newest record's timestamp.
func checkClock(ctx context.Context, cl *kgo.Client) Finding {
	a := kadm.NewClient(cl)
	newest, err := a.ListMaxTimestampOffsets(ctx)
	if err != nil {
		return unknownFinding("clock", client.ErrorText(err))
	}
	var latest int64
	newest.Each(func(o kadm.ListedOffset) { latest = max(latest, o.Timestamp) })
	return clockFinding(latest, time.Now())
}

func clockFinding(latest int64, now time.Time) Finding {
	ahead := time.UnixMilli(latest).Sub(now).Round(time.Second)
	switch {
	case now.Year() < 2024:
		return Finding{
			Check: "clock", State: stateProblem,
			Found: "this machine's date is " + now.Format(time.DateOnly),
			Do:    "set the clock, preferably with NTP: retention deletes by time",
		}
	case ahead > 5*time.Minute:
		return Finding{
			Check: "clock", State: stateProblem, Found: fmt.Sprintf("the newest record is %s in the future", ahead),
			Do: "the clock of this machine or of a producer is wrong. Retention keeps such records too long; message.timestamp.after.max.ms rejects them",
		}
	case latest <= 0:
		return Finding{Check: "clock", State: stateOK, Found: "there are no records to compare with"}
	}
	return Finding{Check: "clock", State: stateOK, Found: "no record is from the future"}
}

// checkFileTimes compares this machine's time with the modification times in a data directory. A time
// in the future means that the clock was set back.
func checkFileTimes(dir string, now time.Time) Finding {
	f := Finding{Check: "clock and files of " + filepath.Clean(dir), State: stateOK, Found: "no file is from the future"}
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil //nolint:nilerr // checkSegments reports what cannot be read
		}
		if st, err := d.Info(); err == nil && st.ModTime().Sub(now) > time.Minute {
			f.State = stateProblem
			f.Found = fmt.Sprintf("%s was written %s in the future", path, st.ModTime().Sub(now).Round(time.Second))
			f.Do = "the clock is wrong or was wrong when the file was written: set it, preferably with NTP. Retention and searches by time depend on it"
			return fs.SkipAll
		}
		return nil
	})
	return f
}
