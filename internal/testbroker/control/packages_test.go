// SPDX-License-Identifier: Apache-2.0

package control

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// language describes the source of a package. The tests here check that each name of the protocol is in the code that sends or reads
// it, and the suite packages runs the methods. A block is the code between two empty lines, such as a method or a type.
type language struct {
	folder, extension string
	comment           string
	// field is the pattern of a field, in which SNAKE and CAMEL stand for the spellings of its name.
	field string
	// packedField replaces field for the objects of the packed form, whose names are never sent, and so are only declared.
	packedField string
	// completes has pairs of patterns. A block that matches the first also has the fields of all blocks that match the second.
	completes [][2]string
	// exempt are the fields of results that are of no use in the language. A list of addresses needs no ids.
	exempt []string
}

const slashComment = `(?s:/\*.*?\*/)|(?m:(^|\s)//.*)`

var languages = map[string]language{
	"python": {folder: "python/src", extension: ".py", comment: `(?s:""".*?""")|#.*`, field: `"SNAKE"|\bSNAKE=|(?m:^    SNAKE: )`},
	"node": {
		folder: "node/src", extension: ".ts", comment: slashComment, field: `\b(SNAKE|CAMEL)\b`,
		completes: [][2]string{{`: Options\b`, `interface Options `}, {`: FaultOptions\b`, `interface FaultOptions `}},
		exempt:    []string{"id"},
	},
	"java": {
		folder: "java/src/main", extension: ".java", comment: slashComment, field: `"SNAKE"`, packedField: `[\w\]>] CAMEL[,)]`,
		completes: [][2]string{
			{`call\("start", fields\)`, `return new Options\(fields`}, {`call\("\w+", fields\b`, `return view\(`},
			{`started\.`, `started\.`}, {`NewRecord\(`, `NewRecord\(`},
		},
		exempt: []string{"id", "security_protocol", "sasl_mechanism", "librdkafka_properties"},
	},
}

// blocks returns the package's code without its comments.
func (l language) blocks(t *testing.T) (all []string) {
	comment := regexp.MustCompile(l.comment)
	assert.NoError(t, filepath.WalkDir("../../../packages/"+l.folder, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == l.extension {
			all = append(all, strings.Split(comment.ReplaceAllString(readText(path), " "), "\n\n")...)
		}
		return err
	}))

	completed := slices.Clone(all)
	for _, pair := range l.completes {
		isAdded, user := regexp.MustCompile(pair[1]).MatchString, regexp.MustCompile(pair[0])
		added := slices.DeleteFunc(slices.Clone(all), func(block string) bool { return !isAdded(block) })
		for i, block := range all {
			if user.MatchString(block) {
				completed[i] += "\n" + strings.Join(added, "\n")
			}
		}
	}
	return completed
}

// packedObjects are those that a packed record stands for.
var packedObjects = []string{"newRecord", "storedRecord", "recordHeader", "position"}

func (l language) pattern(o object, field string) *regexp.Regexp {
	pattern := l.field
	if slices.Contains(packedObjects, o.name) {
		pattern = cmp.Or(l.packedField, l.field)
	}
	camel := regexp.MustCompile(`_.`).ReplaceAllStringFunc(field, func(part string) string { return strings.ToUpper(part[1:]) })
	return regexp.MustCompile(strings.NewReplacer("SNAKE", field, "CAMEL", camel).Replace(pattern))
}

// object is a command, a result, or an object within one of those.
type object struct {
	name      string
	isCommand bool
	fields    []string
}

// candidates returns the blocks that send a command, or all blocks for another object.
func (o object) candidates(blocks []string) []string {
	sends := regexp.MustCompile(`(?:call|callPacked|read|wait|exchange)(?:<.*>)?\(\s*"` + o.name + `"`)
	return slices.DeleteFunc(slices.Clone(blocks), func(block string) bool { return o.isCommand && !sends.MatchString(block) })
}

// lacks says what is missing unless one block has all fields of an object, and returns "" otherwise.
func (l language) lacks(blocks []string, o object) string {
	blocks = o.candidates(blocks)
	if len(blocks) == 0 {
		return "the command " + o.name
	}
	for _, field := range o.fields {
		has := l.pattern(o, field).MatchString
		blocks = slices.DeleteFunc(blocks, func(block string) bool { return !has(block) && !slices.Contains(l.exempt, field) })
		if len(blocks) == 0 {
			return fmt.Sprintf("the field %s of %s", field, o.name)
		}
	}
	return ""
}

// objects reads the results and the nested objects from this package's source, so that none can be forgotten.
func objects() (all []object) {
	for _, name := range slices.Sorted(maps.Keys(commands())) {
		all = append(all, object{name, true, fieldsOf(commands()[name])})
	}

	// A package has the version of its program, and need not pack records. The other fields of a line have no object of their own.
	isSkipped := map[string]bool{"version": true, "packed_bytes": true, "Options": true, "header": true, "response": true}
	structs, tags := regexp.MustCompile(`(?s)\ntype (\w+) struct \{\n(.*?)\n\}`), regexp.MustCompile("`json:\"(\\w+)")
	for _, path := range assert.Must(filepath.Glob("*.go")) {
		source := readText(path)
		for _, found := range structs.FindAllStringSubmatch(source, -1) {
			o := object{name: found[1]}
			for _, tag := range tags.FindAllStringSubmatch(found[2], -1) {
				if !isSkipped[tag[1]] {
					o.fields = append(o.fields, tag[1])
				}
			}
			if len(o.fields) > 0 && !strings.HasSuffix(path, "_test.go") && !isOfCommand(o) && !isSkipped[o.name] {
				all = append(all, o)
			}
		}
	}
	return all
}

func isOfCommand(o object) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(commands())), func(a action) bool { return slices.Equal(fieldsOf(a), o.fields) })
}

func TestEveryPackageHasTheWholeProtocol(t *testing.T) {
	t.Parallel()
	for name, l := range languages {
		blocks := l.blocks(t)
		for _, o := range objects() {
			if missing := l.lacks(blocks, o); missing != "" {
				t.Errorf("packages/%s lacks %s", name, missing)
			}
		}
	}
}

// A new field usually has the name of another object's field, so its name is somewhere in each package already.
func TestAnAdditionToTheProtocolIsNoticed(t *testing.T) {
	t.Parallel()
	for name, l := range languages {
		blocks := l.blocks(t)
		assert.Equal(t, "the gap in "+name, l.lacks(blocks, object{name: "offset", isCommand: true}), "the command offset")
		for _, o := range objects() {
			added := "password"
			if slices.Contains(o.fields, "name") {
				added = "members"
			}
			o.fields = append(o.fields, added)
			assert.Equal(t, "the gap in "+name, l.lacks(blocks, o), fmt.Sprintf("the field %s of %s", added, o.name))
		}
	}
}
