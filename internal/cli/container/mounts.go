// SPDX-License-Identifier: Apache-2.0

package container

import (
	"cmp"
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

	readOnly bool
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

// ReadVolumes returns settings that know only the container's mounts, which is enough for [Settings.VolumeWarning].
func ReadVolumes(readFile func(path string) ([]byte, error)) Settings {
	table, _ := readFile(mountTable) // A system without it has no containers.
	return Settings{mounts: parseMounts(string(table))}
}

func parseMounts(table string) (all mounts) {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	for line := range strings.Lines(table) {
		place, system, _ := strings.Cut(line, " - ")
		kind, _, _ := strings.Cut(system, " ")
		if fields := strings.Split(place, " "); len(fields) > 5 {
			readOnly := strings.HasPrefix(fields[5], "ro")
			all = append(all, mount{source: fields[3], dir: unescape.Replace(fields[4]), kind: kind, readOnly: readOnly})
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

// meantForRecords matches mount points such as /data, /kafka, /var/lib/gregor, /var/kafka-logs and /var/lib/kafka/data/log.
var meantForRecords = lazyregexp.New(`^(/var/lib|/mnt|/srv)?/(kafka|gregor)$|[-_/]data$|/(kafka|kraft)[^/]*logs$|^/var/lib/kafka/data/`)

// usersVolume returns the mount point of a volume that the user has probably mounted for the records, or "".
func (all mounts) usersVolume(logDirs []string) string {
	for _, dir := range slices.Concat(logDirs, []string{confluentData, confluentParent, bitnamiData, apacheData, combinedData}) {
		// A volume at /tmp is usually meant for temporary files.
		if m := all.holding(dir); m.isDurable() && (m.dir != "/tmp" || slices.Contains(logDirs, dir)) {
			return m.dir
		}
	}

	for _, m := range all {
		if m.isDurable() && !m.readOnly && meantForRecords().MatchString(m.dir) {
			return m.dir
		}
	}
	return ""
}

// DataDirs are the absolute directories that the broker finally uses. A start script may have changed the settings.
type DataDirs struct {
	Logs     []string
	Metadata string
	Journal  string // gregor.journal.dir, or "".
	Store    string // The directory store of tiered storage and backups, or "".
}

// VolumeWarning says why data will not survive the container although the user may expect it, or returns "".
func (s Settings) VolumeWarning(dirs DataDirs) string {
	volume := s.mounts.usersVolume(dirs.Logs)
	for _, dir := range dirs.Logs {
		if warning := s.lossWarning("records", dir, volume); warning != "" {
			return warning
		}
	}
	return cmp.Or(
		s.lossWarning("journals", dirs.Journal, volume),
		s.lossWarning("metadata files", dirs.Metadata, volume),
		s.lossWarning("uploaded records", dirs.Store, volume),
	)
}

func (s Settings) lossWarning(content, dir, volume string) string {
	m := s.mounts.holding(dir)
	isFallback := dir == apacheData && s.choseDir && !m.isAnonymous()
	if dir == "" || m.isDurable() || (volume == "" && !isFallback) {
		return ""
	}

	place := "no volume"
	if m.isAnonymous() {
		place = "an anonymous volume"
	}
	warning := fmt.Sprintf("the %s are in %s, which is on %s, and will not survive the container", content, dir, place)
	switch {
	case s.unwritable != "":
		warning += ", because this user cannot write " + s.unwritable
	case volume != "":
		warning += "; they are not on the volume at " + volume
	}
	return warning
}
