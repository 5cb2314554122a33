// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"errors"
	"testing"
	"testing/fstest"

	"gregor/internal/testing/assert"
)

func TestMemoryHigh(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, group, top string
		hard, want       uint64 // 0 means that there is no limit.
	}{
		{"no hard limit", "0::/slice/unit", "/", 0, 300},
		{"a higher hard limit", "0::/slice/unit", "/", 400, 300},
		{"a lower hard limit", "0::/slice/unit", "/", 200, 200},
		{"the group above is lower", "4:cpu:/x\n0::/slice/large", "/", 0, 500},
		{"only the group above has a limit", "0::/slice/free", "/", 0, 500},
		{"no group has a limit", "0::/", "/", 0, 0},
		{"a part of the tree is mounted", "0::/pod/slice/unit", "/pod", 0, 300},
		{"a group outside the mounted part", "0::/podslice/unit", "/pod", 0, 0},
		{"a group outside the namespace", "0::/../cgroup/slice", "/", 0, 0},
		{"cgroup v1", "4:memory:/slice/unit", "/", 700, 700},
	} {
		root := fstest.MapFS{}
		for name, text := range map[string]string{
			"proc/self/cgroup":                      c.group,
			"proc/self/mountinfo":                   "1 0 8:1 / / rw - ext4 /dev/a rw\n2 1 0:2 " + c.top + " /sys/fs/cgroup rw - cgroup2 cgroup2 rw",
			"sys/fs/cgroup/slice/memory.high":       "500",
			"sys/fs/cgroup/slice/unit/memory.high":  "300",
			"sys/fs/cgroup/slice/large/memory.high": "900",
			"sys/fs/cgroup/slice/free/memory.high":  "max",
		} {
			root[name] = &fstest.MapFile{Data: []byte(text + "\n")}
		}

		got, err := cgroupLimit(func() (uint64, error) {
			if c.hard == 0 {
				return 0, errors.New("no limit")
			}
			return c.hard, nil
		}, root)
		assert.Equal(t, c.name, got, c.want)
		assert.Equal(t, c.name+": has no limit", err != nil, c.want == 0)
	}
}
