// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"gregor/bench/kafka/report"
	"gregor/bench/kafka/volume"
)

// describeRun returns results without rows. It fails if a program is missing, before anything has been started.
func describeRun(o options, dir string) (report.Results, error) {
	results := report.Results{Command: commandLine(o.args), Rounds: o.rounds, RoundSeconds: o.duration.Seconds()}
	fileSystem, err := outputOf("df", "--output=fstype", dir)
	if err != nil {
		return results, err
	}
	fileSystem = fileSystem[strings.LastIndexByte(fileSystem, '\n')+1:]
	if fileSystem == "tmpfs" {
		return results, fmt.Errorf("%s is in memory, where a sync costs nothing; name a folder on a disk with -dir", filepath.Dir(dir))
	}
	var kibibytes float64
	_, _ = fmt.Sscan(find(`MemTotal:\s*(\d+)`, "/proc/meminfo"), &kibibytes) // The description does not affect any figure.
	results.Machine = fmt.Sprintf("%d cores (%s), %.0f GiB, %s, Linux %s", runtime.NumCPU(),
		find(`model name\s*: (.*)`, "/proc/cpuinfo"), kibibytes/(1<<20), fileSystem, find(`(\d+\.\d+)`, "/proc/sys/kernel/osrelease"))

	for _, s := range o.sides {
		version, err := versionOf(s, o.java)
		if err != nil {
			return results, err
		}
		if !slices.Contains(results.Versions, version) {
			results.Versions = append(results.Versions, version)
		}
	}
	for _, profile := range volume.Profiles {
		onIt := func(r row) bool { return r.disk == profile.Name }
		if slices.ContainsFunc(o.plans, func(p plan) bool { return slices.ContainsFunc(p.rows, onIt) }) {
			results.Versions = append(results.Versions, "`"+profile.Name+"` is "+profile.String())
		}
	}
	java, err := outputOf("java", "--version")
	java, _, _ = strings.Cut(java, "\n")
	results.Versions = append(results.Versions, java)
	return results, err
}

func versionOf(s side, java javaPaths) (string, error) {
	switch {
	case s.flush:
		return "`" + s.name + "` is the same Kafka with `flush.messages=1` on the topic", nil
	case s.system == floor:
		return "`floor` verifies the checksums of batches and stores nothing", nil
	case s.system == kafka:
		return jarVersion("Apache Kafka", java.kafka, "kafka-clients-")
	case s.system == bookKeeper:
		return jarVersion("Apache BookKeeper", java.bookKeeper, "bookkeeper-server-")
	}
	version, err := outputOf(s.binary, "version")
	if err != nil {
		return "", err
	}
	version, _, _ = strings.Cut(version, "\n")
	if s.allButOne {
		version += ", with `gregor.flush.replicas=all-but-one` on the topic"
	}
	if s.journalVolume {
		version += ", with its journal on a second volume"
	}
	build, err := checksumOf(s.binary) // Builds between two releases have the same version.
	return strings.Join(append([]string{"`" + s.name + "` is " + version, "SHA-256 " + build}, s.properties...), ", "), err
}

// checksumOf returns the first digits of a program's SHA-256.
func checksumOf(program string) (string, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return "", err
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%.6x", sha256.Sum256(content)), nil
}

func jarVersion(product, dir, prefix string) (string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	for _, entry := range entries {
		if version, ok := strings.CutPrefix(entry.Name(), prefix); ok {
			return product + " " + strings.TrimSuffix(version, ".jar"), nil
		}
	}
	return "", fmt.Errorf("%s has no jar of %s", dir, product)
}

func find(pattern, file string) string {
	text, _ := os.ReadFile(file)
	if match := regexp.MustCompile(pattern).FindSubmatch(text); match != nil {
		return string(match[1])
	}
	return "unknown"
}

var plainWord = regexp.MustCompile(`^[\w@:=,./-]+$`)

// commandLine returns a line for a shell that repeats the run.
func commandLine(args []string) string {
	if len(args) == 0 {
		return "make bench-kafka"
	}
	line := "bench/kafka/run"
	for _, arg := range args {
		if !plainWord.MatchString(arg) {
			arg = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
		line += " " + arg
	}
	return line
}
