// SPDX-License-Identifier: Apache-2.0

// Package jvm finds the user's Java and checks that Kafka's worker can run on it.
package jvm

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Oldest is the first release of Java on which Kafka's worker runs.
const Oldest = 17

const (
	versionTimeout = time.Minute
	advice         = "Install Java 17 or later (on Debian: apt install default-jre-headless), or set JAVA_HOME to such an installation"
)

// Java is a runtime that is recent enough.
type Java struct {
	Path    string // is the absolute path of the program
	Version string // is for example 17.0.15
	Release int    // is for example 17
}

// Find runs "java -version" from home, or else from $JAVA_HOME, or else from the PATH. A place that is named but has no
// suitable Java is an error, so that another Java is never used unnoticed. Each error says what to do.
func Find(ctx context.Context, home string) (Java, error) {
	path, err := locate(home)
	if err != nil {
		return Java{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, "-version")
	cmd.WaitDelay = time.Second
	output, err := cmd.CombinedOutput()
	if err != nil {
		return Java{}, fmt.Errorf("%s -version failed (%w) and printed %.300q. %s", path, err, strings.TrimSpace(string(output)), advice)
	}
	return parseVersion(path, string(output))
}

func locate(home string) (string, error) {
	program, place := "java", "on the PATH"
	switch variable := os.Getenv("JAVA_HOME"); {
	case home != "":
		program, place = filepath.Join(home, "bin", "java"), "in "+filepath.Join(home, "bin")
	case variable != "":
		program, place = filepath.Join(variable, "bin", "java"), "in "+filepath.Join(variable, "bin")+", to which JAVA_HOME leads"
	}

	path, err := exec.LookPath(program)
	if err != nil {
		return "", fmt.Errorf("plug-ins need Java, and there is no program java %s. %s", place, advice)
	}
	return filepath.Abs(path)
}

func parseVersion(path, output string) (Java, error) {
	// Up to release 8, the number follows "1.".
	match := regexp.MustCompile(`(?m)^\w+ version "((?:1\.)?(\d{1,4})[^"]*)"`).FindStringSubmatch(output)
	if match == nil {
		return Java{}, fmt.Errorf("%s -version printed %.300q, which names no version. %s", path, strings.TrimSpace(output), advice)
	}

	release, _ := strconv.Atoi(match[2]) // These are at most four digits.
	if release < Oldest {
		return Java{}, fmt.Errorf("%s is Java %d, which is too old for Kafka's worker. %s", path, release, advice)
	}
	return Java{Path: path, Version: match[1], Release: release}, nil
}
