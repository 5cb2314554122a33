// SPDX-License-Identifier: Apache-2.0

package control

import (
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

// language describes the source of a package. The tests here look only for names, and the suite packages runs the methods.
type language struct {
	folder, extension string
	comment           string
	// field is the pattern of a field, in which SNAKE and CAMEL stand for the spellings of its name.
	field string
	// exempt are the fields of results that are of no use to the language's clients.
	exempt []string
}

const slashComment = `(?s:/\*.*?\*/)|(?m:(^|\s)//.*)`

var languages = map[string]language{
	"python": {folder: "python/src", extension: ".py", comment: `(?s:""".*?""")|#.*`, field: `"SNAKE"|\bSNAKE=|(?m:^    SNAKE: )`},
	"node":   {folder: "node/src", extension: ".ts", comment: slashComment, field: `\b(SNAKE|CAMEL)\b`},
	"java": {
		folder: "java/src/main", extension: ".java", comment: slashComment, field: `"SNAKE"`,
		exempt: []string{"security_protocol", "sasl_mechanism", "librdkafka_properties"},
	},
}

func (l language) source(t *testing.T) (text string) {
	assert.NoError(t, filepath.WalkDir("../../../packages/"+l.folder, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == l.extension {
			text += readText(path) + "\n"
		}
		return err
	}))
	return text
}

func (l language) has(code, field string) bool {
	camel := regexp.MustCompile(`_.`).ReplaceAllStringFunc(field, func(part string) string { return strings.ToUpper(part[1:]) })
	return regexp.MustCompile(strings.NewReplacer("SNAKE", field, "CAMEL", camel).Replace(l.field)).MatchString(code)
}

// lacks returns what a package's source lacks. A command's field must be in a block of lines that sends the command, or in one that
// sends no command, such as a type of options. The other fields can be anywhere.
func (l language) lacks(source string, otherFields []string) (missing []string) {
	code := regexp.MustCompile(l.comment).ReplaceAllString(source, " ")
	names := slices.Sorted(maps.Keys(commands()))
	sends := regexp.MustCompile(`(?:call|wait|exchange)(?:<.*>)?\(\s*"(` + strings.Join(names, "|") + `)"`)
	blocks := map[string]string{} // by command, or "" for none
	for block := range strings.SplitSeq(code, "\n\n") {
		command := ""
		if m := sends.FindStringSubmatch(block); m != nil {
			command = m[1]
		}
		blocks[command] += block + "\n"
	}

	for _, name := range names {
		if blocks[name] == "" {
			missing = append(missing, "the command "+name)
			continue
		}
		for _, field := range fieldsOf(commands()[name]) {
			if !l.has(blocks[name]+blocks[""], field) {
				missing = append(missing, fmt.Sprintf("the field %s of %s", field, name))
			}
		}
	}
	for _, field := range otherFields {
		if !l.has(code, field) && !slices.Contains(l.exempt, field) {
			missing = append(missing, "the field "+field)
		}
	}
	return missing
}

// allFields reads the names from this package's source, so that no result and no nested object can be forgotten.
func allFields() (names []string) {
	for _, path := range assert.Must(filepath.Glob("*.go")) {
		for _, m := range regexp.MustCompile("`json:\"(\\w+)").FindAllStringSubmatch(readText(path), -1) {
			if m[1] != "version" && m[1] != "packed_bytes" { // A package has the version of its program, and need not pack records.
				names = append(names, m[1])
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func TestEveryPackageHasTheWholeProtocol(t *testing.T) {
	for name, l := range languages {
		t.Run(name, func(t *testing.T) {
			for _, missing := range l.lacks(l.source(t), allFields()) {
				t.Errorf("packages/%s lacks %s", name, missing)
			}
		})
	}
}

func TestAGapInAPackageIsNoticed(t *testing.T) {
	for name, l := range languages {
		for word, want := range map[string]string{
			`"move_leader"`: "the command move_leader", `disk_?[bB]ytes`: "the field disk_bytes of start", `ca_?[pP]em`: "the field ca_pem",
		} {
			missing := l.lacks(regexp.MustCompile(word).ReplaceAllString(l.source(t), "x"), allFields())
			if !slices.Contains(missing, want) {
				t.Errorf("without %s, packages/%s lacks %q, want %s", word, name, missing, want)
			}
		}
	}
}
