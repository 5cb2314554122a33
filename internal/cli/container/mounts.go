// SPDX-License-Identifier: Apache-2.0

package container

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/lazyregexp"
)

// mountTable is the file in which Linux lists the mounts of a process.
const mountTable = "/proc/self/mountinfo"

type mount struct {
	source string // The directory of the file system that is mounted.
	dir    string // The mount point.
	kind   string // The type of the file system.
}

// anonymousSource matches the random name that Docker, Podman and containerd give to a volume that only the image asks for.
var anonymousSource = lazyregexp.New(`/[0-9a-f]{64}(/_data)?$`)

func (m mount) isAnonymous() bool { return anonymousSource().MatchString(m.source) }

// isDurable tells whether the next container can find the files again. A directory of a tmpfs, unlike a whole
// tmpfs, belongs to the host.
func (m mount) isDurable() bool {
	isOwnTmpfs := m.kind == "tmpfs" && m.source == "/"
	return m.dir != "/" && !isOwnTmpfs && !m.isAnonymous()
}

type mounts []mount

func parseMounts(table string) (all mounts) {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	for line := range strings.Lines(table) {
		place, system, _ := strings.Cut(line, " - ")
		kind, _, _ := strings.Cut(system, " ")
		if fields := strings.Split(place, " "); len(fields) > 4 {
			all = append(all, mount{source: fields[3], dir: unescape.Replace(fields[4]), kind: kind})
		}
	}
	return all
}

// holding returns the mount that stores the files of a directory.
func (all mounts) holding(dir string) mount {
	nearest := mount{dir: "/"}
	for _, m := range all {
		if strings.HasPrefix(dir+"/", m.dir+"/") && len(m.dir) >= len(nearest.dir) {
			nearest = m
		}
	}
	return nearest
}

func (all mounts) hasAny(dirs ...string) bool {
	return slices.ContainsFunc(all, func(m mount) bool { return slices.Contains(dirs, m.dir) })
}

// usersVolume returns the mount point of a volume that the user has mounted where an image of Kafka stores records, or "".
func (all mounts) usersVolume() string {
	for _, dir := range []string{confluentData, confluentParent, bitnamiData, apacheData, combinedData} {
		// A volume at /tmp is usually meant for temporary files.
		if m := all.holding(dir); m.isDurable() && m.dir != "/tmp" {
			return m.dir
		}
	}
	return ""
}

// VolumeWarning says why the records will not survive the container although the user may expect it, or returns "".
// It takes the absolute directories that the broker finally uses, because a start script may have changed them.
func (s Settings) VolumeWarning(logDirs []string) string {
	volume := s.mounts.usersVolume()
	for _, dir := range logDirs {
		m := s.mounts.holding(dir)
		isFallback := dir == apacheData && s.choseDir && !m.isAnonymous()
		if m.isDurable() || (volume == "" && !isFallback) {
			continue
		}

		place := "no volume"
		if m.isAnonymous() {
			place = "an anonymous volume"
		}
		warning := fmt.Sprintf("the records are in %s, which is on %s, and will not survive the container", dir, place)
		switch {
		case s.unwritable != "":
			warning += ", because this user cannot write " + s.unwritable
		case volume != "":
			warning += "; they are not on the volume at " + volume
		}
		return warning
	}
	return ""
}
