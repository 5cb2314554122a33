// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"
)

type options struct {
	plans          []plan
	sides          []side
	rounds         int
	allSidesIn     []string // If it is not empty, other rows have only the sides gregor and kafka.
	duration, warm time.Duration
	dir, out       string
	pprof, perf    bool
	list           bool
	render         string
	tuned          []tunedCase // If it is not empty, these cases run instead of rows.
	allowSlow      bool
	java           javaPaths
	interop        interopPaths
	args           []string
}

func parseOptions(args []string, getenv func(string) string, usage io.Writer) (options, error) {
	o := options{args: args}
	o.java = javaPaths{kafka: getenv("KAFKA_LIBS"), bookKeeper: getenv("BOOKKEEPER_LIBS"), classes: getenv("BENCH_CLASSES")}
	o.interop = interopPaths{sources: getenv("INTEROP"), cache: getenv("INTEROP_CACHE"), goClients: getenv("GO_CLIENTS")}
	var further []string
	f := flag.NewFlagSet("bench/kafka/run", flag.ContinueOnError)
	f.SetOutput(usage)
	rowNames := f.String("rows", "all", "`names` of rows or selections, or all; NAME@3:volume fixes the nodes and the disk")
	nodes := f.String("nodes", "1,3", "`sizes` of the clusters: 1, 3, and 3z for three nodes that are 1 ms apart")
	disks := f.String("disks", localDisk, "`names` of the disks: "+strings.Join(diskNames(), ", "))
	eventNames := f.String("events", "usual", "`names` of the events of a working day, usual, or all")
	sideNames := f.String("sides", "gregor,kafka,kafka-flush,floor,bookkeeper,bookkeeper-eager",
		"`names` of the sides; there are also gregor-all-but-one, gregor-unsynced and gregor-two-volumes")
	f.Func("side", "a further Gregor, as `'NAME [BINARY] [PROPERTY=VALUE...]'`; may be repeated", func(words string) error {
		further = append(further, words)
		return nil
	})
	f.Func("all-sides-in", "`names` of the rows that get all chosen sides; the others get only gregor and kafka", func(names string) error {
		o.allSidesIn = strings.Split(names, ",")
		for _, name := range o.allSidesIn {
			if !slices.ContainsFunc(rows, func(r row) bool { return r.name == name }) {
				return fmt.Errorf("there is no row %q; -list shows them", name)
			}
		}
		return nil
	})
	f.Func("tuned", "instead of rows, run the tuned clients whose names match this regular `expression`, or all", func(s string) (err error) {
		o.tuned, err = chooseTunedCases(s)
		return err
	})
	f.BoolVar(&o.allowSlow, "allow-slow", false, "with -tuned, the verdict SLOW does not make the exit status 1")
	f.IntVar(&o.rounds, "rounds", 5, "rounds of each side in each row")
	f.DurationVar(&o.duration, "duration", 3*time.Second, "length of a round")
	f.DurationVar(&o.warm, "warm", 150*time.Second, "load on a new Kafka before its first row; twice as long on three nodes")
	f.StringVar(&o.dir, "dir", "", "`folder` on the disk to measure (default: the folder for temporary files)")
	f.StringVar(&o.out, "out", "dist/bench-kafka", "`folder` for results, plots and profiles")
	f.BoolVar(&o.pprof, "pprof", false, "save Go's CPU profile of each Gregor node, from a further round of each row")
	f.BoolVar(&o.perf, "perf", false, "run perf record on each Gregor, in a further round of each row")
	f.BoolVar(&o.list, "list", false, "list the rows and the events, or the cases of -tuned")
	f.StringVar(&o.render, "render", "", "measure nothing, and render these results.json `files`, separated by commas")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	switch {
	case f.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q; rows are chosen with -rows", f.Arg(0))
	case o.rounds < 1:
		return o, errors.New("-rounds must be at least 1")
	case o.duration < 50*time.Millisecond:
		return o, errors.New("-duration must be at least 50ms")
	case o.list || o.render != "":
		return o, nil
	case getenv("GREGOR") == "" || o.java.kafka == "":
		return o, errors.New("start this program with bench/kafka/run, which installs Kafka and builds Gregor")
	}
	if len(o.tuned) > 0 {
		o.sides, _ = chooseSides("gregor,kafka", nil, getenv("GREGOR"), "") // Both names are known.
		return o, refuseFlagsOfRows(f)
	}

	chosenEvents, err := chooseEvents(*eventNames)
	if err != nil {
		return o, err
	}
	o.plans, err = choosePlans(*rowNames, *nodes, *disks, chosenEvents)
	if err != nil {
		return o, err
	}
	o.sides, err = chooseSides(*sideNames, further, getenv("GREGOR"), getenv("FLOOR"))
	return o, err
}

// sidesChosenFor applies -all-sides-in to a row.
func (o options) sidesChosenFor(r row) []side {
	if len(o.allSidesIn) == 0 || slices.Contains(o.allSidesIn, r.name) {
		return o.sides
	}
	return slices.DeleteFunc(slices.Clone(o.sides), func(s side) bool { return s.name != "gregor" && s.name != "kafka" })
}

// refuseFlagsOfRows returns an error if a flag is set that would have no effect on tuned clients.
func refuseFlagsOfRows(f *flag.FlagSet) (err error) {
	f.Visit(func(set *flag.Flag) {
		if !slices.Contains([]string{"tuned", "allow-slow", "dir", "out"}, set.Name) {
			err = fmt.Errorf("-%s has no effect with -tuned", set.Name)
		}
	})
	return err
}

var sideName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,30}$`)

// chooseSides puts the sides of Gregor first.
func chooseSides(names string, further []string, binary, floorBinary string) ([]side, error) {
	known := knownSides(binary, floorBinary)
	var sides []side
	for _, name := range strings.FieldsFunc(names, func(r rune) bool { return r == ',' }) {
		if !slices.ContainsFunc(known, func(s side) bool { return s.name == name }) {
			return nil, fmt.Errorf("there is no side %q; -help shows them", name)
		}
	}
	for _, s := range known {
		if slices.Contains(strings.Split(names, ","), s.name) {
			sides = append(sides, s)
		}
	}
	for _, words := range further {
		s, err := parseSide(words, binary)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(slices.Concat(known, sides), func(other side) bool { return other.name == s.name }) {
			return nil, fmt.Errorf("-side %q: the name %s is taken", words, s.name)
		}
		sides = append(sides, s)
	}
	if len(sides) == 0 {
		return nil, errors.New("no side is chosen")
	}
	slices.SortStableFunc(sides, func(a, b side) int { return int(a.system - b.system) })
	return sides, nil
}

func parseSide(text, binary string) (side, error) {
	words := strings.Fields(text)
	if len(words) == 0 || !sideName.MatchString(words[0]) {
		return side{}, fmt.Errorf("-side %q must begin with a name of small letters, digits and hyphens", text)
	}
	s := side{name: words[0], cluster: words[0], system: gregor, binary: binary}
	s.allButOne = strings.HasSuffix(s.name, "-all-but-one")
	s.journalVolume = strings.HasSuffix(s.name, "-two-volumes")
	for i, word := range words[1:] {
		switch {
		case strings.Contains(word, "="):
			s.properties = append(s.properties, word)
		case i == 0:
			s.binary = word
		default:
			return side{}, fmt.Errorf("-side %q: %s is not PROPERTY=VALUE", text, word)
		}
	}
	return s, nil
}
