// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/config"
)

func storageArguments() *java.Arguments {
	a := java.NewArguments("kafka-storage", "Prepares and inspects the log directories of a node.")
	config := func(c *java.Arguments) { c.Store("--config", "-c").Required().Help("The node's server.properties.") }
	info := a.Sub("info", "Say what is in the log directories.")
	config(info)
	format := a.Sub("format", "Make the log directories ready for a node.")
	config(format)
	format.Store("--cluster-id", "-t").Required().Help("The id of the cluster; kafka-storage random-uuid makes one.")
	format.Collect("--add-scram", "-S").Help("A SCRAM credential to start with: SCRAM-SHA-256=[name=alice,password=secret].")
	format.Toggle("--ignore-formatted", "-g").Help("Skip directories that are formatted already; else they are an error.")
	format.Store("--release-version", "-r").Help("The release whose feature levels to start with; " + newestFormat() + " when left out.")
	format.Collect("--feature", "-f").Help("The level of one feature, as name=level.")
	format.Exclusive(
		format.Toggle("--standalone", "-s").Help("This node alone is the quorum of controllers."),
		format.Toggle("--no-initial-controllers", "-N").Help("This node joins controllers that exist."),
		format.Store("--initial-controllers", "-I").Help("The quorum to start with: id@host:port:directory, with commas between."),
	)
	mapping := a.Sub("version-mapping", "Show the feature levels of a release.")
	mapping.Store("--release-version", "-r").Help("The release; " + latestRelease + " when left out.")
	needs := a.Sub("feature-dependencies", "Show what a feature level rests on.")
	needs.Collect("--feature", "-f").Required().Help("name=level; may be repeated.")
	a.Sub("random-uuid", "Print a new id.")
	return a
}

func runStorage(_ context.Context, e *Env, args []string) error {
	ns, err := storageArguments().Parse(e.Out, args)
	if err != nil {
		return err
	}
	switch ns.Get("command") {
	case "random-uuid":
		e.println(java.UUIDText(java.RandomUUID()))
		return nil
	case "version-mapping":
		return printRelease(e, ns)
	case "feature-dependencies":
		return printFeatureDependencies(e, ns.List("feature"))
	}
	conf, err := loadProperties(ns.Get("config"))
	if err != nil {
		return err
	}
	node, err := readNodeConf(conf)
	if err != nil {
		return err
	}
	if ns.Get("command") == "info" {
		return storageInfo(e, node)
	}

	node.secured = isSecured(ns.Get("config"))
	return storageFormat(e, ns, node)
}

// isSecured is false for a file with which no node starts here. The node that uses the directories reports them if they are open.
func isSecured(file string) bool {
	settings, err := config.Load(config.Options{File: file})
	return err == nil && settings.Broker().IsSecured()
}

// nodeConf is the little that formatting needs of server.properties.
type nodeConf struct {
	id          int
	roles       []string
	dirs        []string // sorted, the metadata directory among them
	metadataDir string
	voters      string
	controllers []string // controller listener names
	listeners   []string // NAME://host:port
	advertised  []string
	secured     bool // new directories are for their owner alone
}

func readNodeConf(p client.Properties) (nodeConf, error) {
	words := func(name string) (out []string) {
		for _, w := range strings.Split(p[name], ",") {
			w = strings.TrimSpace(w)
			if w != "" {
				out = append(out, w)
			}
		}
		return out
	}

	n := nodeConf{
		roles:  words("process.roles"),
		voters: strings.TrimSpace(p["controller.quorum.voters"]), controllers: words("controller.listener.names"),
		listeners: words("listeners"), advertised: words("advertised.listeners")}
	for _, name := range []string{"node.id", "broker.id"} {
		if v, ok := p[name]; ok {
			id, err := strconv.Atoi(strings.TrimSpace(v))
			if err != nil || id < 0 {
				return n, java.Failf("Invalid value %s for configuration %s: it must be a number from 0 on", v, name)
			}
			n.id = id
			break
		}
		if name == "broker.id" {
			return n, java.Failf("Missing required configuration \"node.id\" which has no default value.")
		}
	}

	dirs := words("log.dirs")
	if len(dirs) == 0 {
		dirs = words("log.dir")
	}
	if len(dirs) == 0 {
		dirs = []string{"/tmp/kafka-logs"}
	}

	n.metadataDir = strings.TrimSpace(p["metadata.log.dir"])
	if n.metadataDir == "" {
		n.metadataDir = dirs[0]
	}
	n.dirs = append(slices.Clone(dirs), n.metadataDir)
	slices.Sort(n.dirs)
	n.dirs = slices.Compact(n.dirs)
	return n, nil
}

const metaFile = "meta.properties"

func storageInfo(e *Env, n nodeConf) error {
	var found, problems []string
	var first map[string]string
	for _, dir := range n.dirs {
		st, err := os.Stat(dir)
		switch {
		case err != nil:
			problems = append(problems, dir+" does not exist")
			continue
		case !st.IsDir():
			problems = append(problems, dir+" is not a directory")
			continue
		}
		found = append(found, dir)
		path := filepath.Join(dir, metaFile)
		if _, err := os.Stat(path); err != nil {
			problems = append(problems, dir+" is not formatted.")
			continue
		}
		meta, err := loadProperties(path)
		if err != nil {
			problems = append(problems, fmt.Sprintf("Error loading %s: %s", path, err))
			continue
		}
		switch {
		case first == nil:
			first = meta
		case first["cluster.id"] != meta["cluster.id"]:
			problems = append(problems, "Mismatched cluster IDs between storage directories.")
		case first["node.id"] != meta["node.id"]:
			problems = append(problems, "Mismatched node IDs between storage directories.")
		}
	}

	if len(found) > 0 {
		if len(found) == 1 {
			e.println("Found log directory:")
		} else {
			e.println("Found log directories:")
		}
		e.printf("  %s\n\n", strings.Join(found, "\n  "))
	}
	if first != nil {
		var words []string
		for _, k := range slices.Sorted(maps.Keys(first)) {
			words = append(words, k+"="+first[k])
		}
		e.printf("Found metadata: {%s}\n\n", strings.Join(words, ", "))
	}

	if len(problems) == 0 {
		return nil
	}
	if len(problems) == 1 {
		e.println("Found problem:")
	} else {
		e.println("Found problems:")
	}
	e.printf("  %s\n\n", strings.Join(problems, "\n  "))
	return &java.Exit{Status: 1}
}

// existing is path if there is such a file, else "".
func existing(path string) string {
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}
