// SPDX-License-Identifier: Apache-2.0

package install

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/internal/service/connect/jvm"
	"gregor/internal/service/connect/plugindir"
)

const (
	scanTimeout = 5 * time.Minute
	servicesJar = "gregor-services.jar"
)

// Scanned is a class that extends one of Connect's, with the result of loading it.
type Scanned struct {
	plugindir.Class
	Service   string // is the class or interface that it extends
	Error     string // is empty if it was loaded
	Exception string // is the simple name of the error's class
}

// Scanner loads the classes of a staged plug-in with the jars of a worker. It may write beside the plug-in's folder.
type Scanner func(ctx context.Context, worker, plugin string) ([]Scanned, error)

// ScanWith returns the scanner that runs release/java/scan/Scan.java.
func ScanWith(java jvm.Java) Scanner {
	return func(ctx context.Context, worker, plugin string) ([]Scanned, error) {
		scratch := filepath.Dir(plugin)
		if err := packClasses(Embedded(), "scan", filepath.Join(scratch, "scan.jar")); err != nil {
			return nil, err
		}

		ctx, cancel := context.WithTimeout(ctx, scanTimeout)
		defer cancel()
		classPath := "scan.jar" + string(os.PathListSeparator) + filepath.Join(worker, "*")
		cmd := exec.CommandContext(ctx, java.Path, "-Xmx512m", "-XX:+ExitOnOutOfMemoryError", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
			"-cp", classPath, "gregor.connect.Scan", plugin, "scan.json")
		cmd.Dir = scratch
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME"), "LC_ALL=C.UTF-8"}
		cmd.WaitDelay = time.Second
		output := &lastOutput{}
		cmd.Stdout, cmd.Stderr = output, output

		err := cmd.Run()
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return nil, fmt.Errorf("its classes did not load within %s. Try another version of it", scanTimeout)
		}
		report, missing := os.ReadFile(filepath.Join(scratch, "scan.json"))
		if err != nil || missing != nil {
			return nil, fmt.Errorf("loading its classes ended Java (%v). Try another version of it. The last output was:\n%s",
				cmd.ProcessState, strings.TrimSpace(string(output.text)))
		}

		var found []Scanned
		err = json.Unmarshal(report, &found)
		return found, err
	}
}

// lastOutput keeps the end of what is written to it.
type lastOutput struct{ text []byte }

func (o *lastOutput) Write(p []byte) (int, error) {
	o.text = append(o.text, p...)
	o.text = o.text[max(0, len(o.text)-2000):]
	return len(p), nil
}

// judge separates the classes that were loaded from the others. Archives often hold optional classes without their
// libraries, so it fails only if the plug-in is left without its purpose.
func judge(found []Scanned, required []plugindir.Class) (loaded, failed []Scanned, err error) {
	byName := func(a, b Scanned) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Type, b.Type)) }
	for _, class := range slices.SortedFunc(slices.Values(found), byName) {
		if class.Error == "" {
			loaded = append(loaded, class)
		} else {
			failed = append(failed, class)
		}
	}

	hasConnector := slices.ContainsFunc(loaded, Scanned.IsConnector)
	for _, class := range failed {
		isRequired := slices.ContainsFunc(required, func(c plugindir.Class) bool { return c.Name == class.Name })
		if isRequired || len(loaded) == 0 || (class.IsConnector() && !hasConnector) {
			return nil, nil, errors.New(class.failure())
		}
	}
	if len(loaded) == 0 {
		return nil, nil, errors.New("it has no connector, converter or transform. " + completeArchive)
	}
	return loaded, failed, nil
}

const completeArchive = "Dependencies are not resolved, except by Maven for GROUP:ARTIFACT:VERSION without --sha256: " +
	"name the archive or jar that includes them, or add them with --add"

func (s Scanned) failure() string {
	advice := "Try another version of the plug-in, or another version of Kafka's worker with --kafka-home"
	switch s.Exception {
	case "ClassNotFoundException", "NoClassDefFoundError":
		advice = completeArchive
	case "UnsupportedClassVersionError":
		advice = "It needs a newer Java"
	}
	return fmt.Sprintf("%s cannot be loaded (%.500s). %s", s.Name, s.Error, advice)
}

// declareServices lets the worker find the classes without a scan at each start. Java ignores a second declaration.
func declareServices(folder string, classes []Scanned) error {
	entries := map[string][]byte{}
	for _, class := range classes {
		name := "META-INF/services/" + class.Service
		entries[name] = append(entries[name], class.Name+"\n"...)
	}
	return writeJar(filepath.Join(folder, servicesJar), entries)
}
