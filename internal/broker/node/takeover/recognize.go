// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/quorum"
	"gregor/internal/config"
)

const (
	metaProperties = "meta.properties"
	metadataLog    = config.MetadataTopic + "-0"
)

// ErrKafkaDirectory is the reason for refusing a directory that holds the data of Apache Kafka.
var ErrKafkaDirectory = errors.New("holds the data of Apache Kafka")

var (
	logName = lazyregexp.New(`^[a-zA-Z0-9._-]+-(0|[1-9]\d{0,9})$`)
	logFile = lazyregexp.New(`^(\d{20}[.-].*|partition\.metadata|leader-epoch-checkpoint|quorum-state)$`)
	// javaDate matches the comment that Java puts into each properties file that it writes.
	javaDate = lazyregexp.New(`(?m)^#\w{3} \w{3} \d\d \d\d:\d\d:\d\d `)
)

// Guide is the page that messages about a takeover name.
const Guide = "docs/guide/takeover.md"

// Refuse returns an error if one of the directories holds Kafka's data and was not taken over. It changes
// no file, and must be called before anything is written to one of the directories.
func Refuse(fsys vfs.FS, paths []string) error {
	for _, d := range survey(fsys, paths) {
		if isKafkas(d) && !d.hasHome {
			return refusal(d)
		}
	}
	return nil
}

// RefuseWithoutKafka returns an error if the user expects a takeover, and none of the directories is Kafka's or was taken
// over. The node would otherwise begin an empty cluster at Kafka's address, where consumers lose their positions.
func RefuseWithoutKafka(fsys vfs.FS, s *config.Settings) error {
	paths := Paths(s.Broker())
	if !s.TakesOver() || Concerns(fsys, paths) {
		return nil
	}
	return fmt.Errorf("%s is set, and Kafka's data is not in %s.\n"+
		"  Use the same log.dirs and volumes as Kafka; a service of systemd may have its own /tmp.\n"+
		"  If this node is new or has a new disk, remove the setting", config.Takeover, strings.Join(paths, ", "))
}

// refuseHomes returns an error if the settings name a home that shares files with Kafka. The node would change those files.
func refuseHomes(fsys vfs.FS, paths []string) error {
	for _, path := range paths {
		if outer, name := filepath.Split(filepath.Clean(path)); name == HomeName && recognize(fsys, filepath.Clean(outer)) != "" {
			return fmt.Errorf("%s shares files with Kafka until the takeover is finished: name %s in its place", path, filepath.Clean(outer))
		}
	}
	return nil
}

func refusal(d directory) error {
	return fmt.Errorf("%s %w with %s. No file was changed.\n"+
		"  To take this data over, stop all nodes of Kafka and set %s=true (in a container: GREGOR_KAFKA_TAKEOVER=true).\n"+
		"  You can go back to Kafka, but without what is written in between. See %s, or give Gregor log.dirs of its own",
		d.path, ErrKafkaDirectory, d.source, config.Takeover, Guide)
}

// source is where a Kafka node keeps its metadata.
type source string

const (
	kraft     source = "KRaft"
	zooKeeper source = "ZooKeeper"
)

// recognize returns "" for a directory that is not Kafka's. A directory that cannot be read counts as
// such a one, because opening it reports the error.
func recognize(fsys vfs.FS, dir string) source {
	if _, err := quorum.CheckDirectory(fsys, filepath.Join(dir, metadataLog)); errors.Is(err, quorum.ErrKafkaDirectory) {
		return kraft
	}

	properties, text, _ := readProperties(fsys, dir)
	isOfZooKeeper := strings.TrimSpace(properties["version"]) == "0"
	if !isOfZooKeeper && !javaDate().Match(text) {
		return ""
	}
	entries, err := fsys.List(dir)
	if err != nil {
		return ""
	}

	isUsedByGregor := slices.ContainsFunc(entries, isOfGregor) || exists(fsys, dir, metadataLog, quorum.StateFile)
	switch {
	case isOfZooKeeper && !wasServed(fsys, dir):
		return zooKeeper
	case isUsedByGregor, !slices.ContainsFunc(entries, isTopicLog):
		return "" // Kafka's tool may have formatted the directory for Gregor.
	}
	return kraft
}

// readProperties reads Kafka's meta.properties by Java's rules. A home's file has no escapes, and is never read this
// way: the backslashes of Kafka's file may be a part of the cluster id there.
func readProperties(fsys vfs.FS, dir string) (properties map[string]string, text []byte, err error) {
	path := filepath.Join(dir, metaProperties)
	if text, err = vfs.ReadFile(fsys, path); err != nil {
		return nil, nil, err
	}
	assignments, err := config.ParseProperties(text)
	if err != nil {
		return nil, text, fmt.Errorf("%s: %w", path, err)
	}
	return config.Last(assignments), text, nil
}

func isOfGregor(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), "gregor-") && !isTopicLog(e) }

// wasServed tells whether a broker of Gregor has registered with a directory. A refused start
// may leave other files of Gregor behind.
func wasServed(fsys vfs.FS, dir string) bool {
	return exists(fsys, dir, "gregor-boot") || exists(fsys, dir, "gregor-generation")
}

func isTopicLog(e fs.DirEntry) bool {
	return e.IsDir() && e.Name() != metadataLog && logName().MatchString(e.Name())
}

func isNoTopicLog(e fs.DirEntry) bool { return !isTopicLog(e) }

// hasLogFiles tells whether a folder is empty or has a file of a log. Its name proves nothing: Kafka ignores the folders in
// metadata.log.dir, where disk-1 may be a whole log directory.
func hasLogFiles(fsys vfs.FS, dir, folder string) bool {
	entries, err := fsys.List(filepath.Join(dir, folder))
	isOfLog := func(e fs.DirEntry) bool { return !e.IsDir() && logFile().MatchString(e.Name()) }
	return err == nil && (len(entries) == 0 || slices.ContainsFunc(entries, isOfLog))
}
