// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"gregor/internal/cli/command"
	"gregor/internal/service/connect/store"
	"gregor/internal/testing/assert"
)

func TestDoctorOnlyCountsTheChecksThatPass(t *testing.T) {
	t.Parallel()
	clock, disk := Finding{Check: "clock", State: stateOK, Found: "right"}, Finding{Check: "disk", State: stateOK, Found: "empty"}
	files := Finding{Check: "files", State: stateWarning, Found: "few", Do: "allow more"}
	table := Finding{Check: "table", State: stateOK, Found: "lacks some", hasCaveat: true}

	const oneMore = "1 other check passed. Add --all to see every check."
	for name, c := range map[string]struct {
		list     []Finding
		showsAll bool
		want     string
	}{
		"healthy":        {[]Finding{clock, disk}, false, "All 2 checks passed. Add --all to see them.|"},
		"healthy, --all": {[]Finding{clock, disk}, true, "CHECK FOUND| ok clock right| ok disk empty|"},
		"a warning":      {[]Finding{clock, files}, false, "CHECK FOUND| warning files few| → allow more|| " + oneMore + "|"},
		"nothing passes": {[]Finding{files}, false, "CHECK FOUND| warning files few| → allow more|"},
		"a caveat":       {[]Finding{clock, table}, false, "CHECK FOUND| ok table lacks some|| " + oneMore + "|"},
		"unknown":        {[]Finding{unknownFinding("disk", "silent")}, false, "CHECK FOUND| warning disk unknown: silent|"},
	} {
		var out strings.Builder
		conn := &command.Connection{Env: &command.Env{Out: &out}}
		assert.NoError(t, printFindings(conn, c.list, c.showsAll))
		lines := strings.ReplaceAll(strings.ReplaceAll(out.String(), "\n", "| "), "| |", "||")
		assert.Equal(t, name, strings.Join(strings.Fields(lines), " "), c.want)

		out.Reset()
		conn.JSON = true
		assert.NoError(t, printFindings(conn, c.list, c.showsAll))
		var printed []Finding
		assert.NoError(t, json.Unmarshal([]byte(out.String()), &printed))
		assert.Equal(t, name+": findings in JSON", len(printed), len(c.list))
	}
}

func TestATableThatLacksRecordsIsShownAlthoughItPasses(t *testing.T) {
	t.Parallel()
	now := time.UnixMilli(1_700_000_000_000)
	for _, hasSkipped := range []bool{false, true} {
		f := tablesFinding("lake", []store.BacklogSample{{At: now.UnixMilli(), HasSkipped: hasSkipped}}, now)
		assert.Equal(t, "the state", f.State, stateOK)
		assert.Equal(t, "whether it is shown", f.hasCaveat, hasSkipped)
	}
}

func TestAServerThatWasNotCheckedIsShown(t *testing.T) {
	t.Parallel()
	silent := serverFindings("", "server:9644", false, clusterSeen{reportsFiles: true})[0]
	assert.Equal(t, "a server without metrics is shown", silent.hasCaveat, true)

	foreign := serverFindings("process_max_fds 100000\n", defaultMetrics, true, clusterSeen{})[0]
	assert.Equal(t, "a server of another cluster is shown", foreign.hasCaveat, true)
}
