// SPDX-License-Identifier: Apache-2.0

//go:build cluster && years && linux && amd64

package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/assert"
)

// comparedDays is the length of the two periods that are compared, at the start and at the end of the second year.
const comparedDays = 4 * daysPerMonth

// usage is what the cluster has used on a day. The amounts are sums over all nodes, because work moves between nodes.
type usage struct {
	day     int
	amounts map[string]int64
}

// tolerances has the percentage by which the median of each amount may rise. Segments and objects come and go, so that
// single months differ by a third, while the heap and the series hardly vary.
var tolerances = map[string]int64{
	"heap": 5, "series": 5, "goroutines": 10, "open files": 20,
	"disk": 30, "files": 30, "log bytes": 30, "store bytes": 30, "objects": 30,
}

// checkGrowth compares the medians of the two periods, so that one unusual month neither hides a leak nor fails the test.
func (y *years) checkGrowth() {
	median := func(name string, from int) int64 {
		var amounts []int64
		for _, u := range y.usage {
			if u.day > from && u.day <= from+comparedDays {
				amounts = append(amounts, u.amounts[name])
			}
		}
		slices.Sort(amounts)
		return (amounts[(len(amounts)-1)/2] + amounts[len(amounts)/2]) / 2
	}
	for _, name := range slices.Sorted(maps.Keys(tolerances)) {
		early, late := median(name, y.today-365), median(name, y.today-comparedDays)
		y.note("%s: %d at the start of the second year, and %d at its end", name, early, late)
		if early == 0 || late > early+early*tolerances[name]/100 {
			y.find("growth of "+name, "from %d to %d, want at most %d %% more", early, late, tolerances[name])
		}
	}
}

func (y *years) measure() {
	y.reach("the nodes are measured", func(ctx context.Context) error {
		amounts := map[string]int64{}
		for _, n := range y.running() {
			if err := y.measureProcess(ctx, n, amounts); err != nil {
				return err
			}
			y.measureFiles(n, amounts)
		}

		dirs, err := y.admin.DescribeAllLogDirs(ctx, nil)
		if err != nil {
			return err
		}
		dirs.Each(func(dir kadm.DescribedLogDir) { amounts["log bytes"] += dir.Size() })

		var list []byte
		y.store.Edit(func(objects map[string][]byte) {
			for key, content := range objects {
				amounts["objects"]++
				amounts["store bytes"] += int64(len(content))
				list = fmt.Appendln(list, key, len(content))
			}
		})
		y.keep("store", list)

		y.usage = append(y.usage, usage{y.today, amounts})
		y.note("%v", amounts)
		return nil
	})
}

func (y *years) measureProcess(ctx context.Context, n *node, amounts map[string]int64) error {
	pages := []struct {
		name, path string
		amount     func(page []byte) int64
	}{
		{"", "/debug/pprof/heap?gc=1", nil}, // Pools keep their buffers until the second collection.
		{"heap", "/debug/pprof/heap?gc=1&debug=1", numberAfter("# HeapAlloc = ")},
		{"goroutines", "/debug/pprof/goroutine?debug=1", numberAfter("goroutine profile: total ")},
		{"series", "/metrics", func(page []byte) int64 {
			return int64(bytes.Count(page, []byte("\n")) - bytes.Count(page, []byte("\n#")))
		}},
	}
	for _, p := range pages {
		page, err := y.call(ctx, http.MethodGet, n.url(metricsPort)+p.path, "")
		if err != nil {
			return err
		}
		if p.amount != nil {
			amounts[p.name] += p.amount(page)
			y.keep(fmt.Sprint(p.name, "-", n.id), page)
		}
	}

	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.server.Pid()))
	amounts["open files"] += int64(len(open))
	return err
}

func numberAfter(label string) func([]byte) int64 {
	return func(page []byte) int64 {
		return assert.Must(strconv.ParseInt(string(regexp.MustCompile(label + `(\d+)`).FindSubmatch(page)[1]), 10, 64))
	}
}

func (y *years) measureFiles(n *node, amounts map[string]int64) {
	var list []byte
	for _, dir := range n.storedDirs() {
		// The node may remove any file during the walk, so errors are ignored.
		_ = filepath.WalkDir(dir, func(name string, _ fs.DirEntry, _ error) error {
			// The reserve and the journal have fixed limits, and are so large that they would hide the growth of all other files.
			isCounted := !strings.Contains(name, "gregor-reserve") && !strings.Contains(name, "gregor-journal")
			var stat syscall.Stat_t
			if isCounted && syscall.Stat(name, &stat) == nil {
				amounts["files"]++
				amounts["disk"] += stat.Blocks * 512
				list = fmt.Appendln(list, name, stat.Size, stat.Blocks*512)
			}
			return nil
		})
	}
	y.keep(fmt.Sprint("files-", n.id), list)
}

// keep saves the details of a measurement in the directory LOGS. The difference between two months shows what has grown.
func (y *years) keep(name string, content []byte) {
	if dir := os.Getenv("LOGS"); dir != "" {
		assert.NoError(y.t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("month-%02d-%s.txt", y.months, name)), content, 0o600))
	}
}
