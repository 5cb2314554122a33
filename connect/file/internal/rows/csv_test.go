// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestFilesAsPeopleSaveThem(t *testing.T) {
	want := []string{`{"id":"007","name":"Zoë\nB"}`, `{"id":"2","name":""}`}
	check(t, CSV, map[string]example{
		"clean":              {"", "id,name\n007,\"Zoë\nB\"\n2,\n", want},
		"CRLF":               {"", "id,name\r\n007,\"Zoë\r\nB\"\r\n2,\r\n", want},
		"CR":                 {"", "id,name\r007,\"Zoë\rB\"\r2,\r", want},
		"no last line end":   {"", "id,name\n007,\"Zoë\nB\"\n2,", want},
		"blank lines":        {"", "\nid,name\n\n007,\"Zoë\nB\"\n \n,\n2,\n\n\x1a", want},
		"all in quotes":      {"", "\"id\", \"name\" \n\"007\",\"Zoë\nB\"\n\"2\",\"\"\n", want},
		"spaces in names":    {"", " id\u00a0,name \n007,\"Zoë\nB\"\n2,\n", want},
		"spaced separators":  {"", "id, name\n007, \"Zoë\nB\"\n2, \n", want},
		"empty columns":      {"", ",id,name,,\n,007,\"Zoë\nB\",,\n,2,,,\n", want},
		"titles":             {"csv.skip.lines=2", "Report \"A\n\nid,name\n007,\"Zoë\nB\"\n2,\n", want},
		"semicolons":         {"csv.separator.char=59", "id;name\n007;\"Zoë\nB\"\n2;\n", want},
		"tabs":               {"csv.separator.char=9", "id\tname\n007\t\"Zoë\nB\"\n2\t\n", want},
		"sep=":               {"", "sep=;\r\nid;name\n007;\"Zoë\nB\"\n2;\n", want},
		"sep= and skip":      {"csv.skip.lines=1", "\"SEP=|\"\nid|name\n007|\"Zoë\nB\"\n2|\n", want},
		"other quotes":       {"csv.quote.char=39", "id,name\n007,'Zoë\nB'\n2,''\n", want},
		"a wide separator":   {"csv.separator.char=167", "id§name\n007§\"Zoë\nB\"\n2§\n", want},
		"nothing but header": {"", "id,name\n", nil},
	})
}

func TestFilesThatAreAmbiguous(t *testing.T) {
	check(t, CSV, map[string]example{
		"semicolons":           {"", "id;name\n1;a\n", []string{"failed: line 1: …csv.separator.char=59"}},
		"quoted semicolons":    {"", "\"id\";\"name\"\n", []string{"failed: …csv.separator.char=59"}},
		"and a comma in names": {"", "id;name;price, EUR\n1;a;1,5\n", []string{"failed: …csv.separator.char=59"}},
		"tabs without header":  {"csv.first.row.as.header=false", "1\ta\n", []string{"failed: …csv.separator.char=9"}},
		"a title":              {"", "Report\nid,name\n", []string{"bad: line 2: …2 instead of 1…csv.skip.lines"}},
		"comments":             {"", "# Exported\n# by me\nid,name\n", []string{"failed: line 1: …comment…csv.skip.lines"}},
		"a padded title":       {"", ",Report,\nid,name,x\n", []string{"failed: line 2, column 1 …csv.skip.lines"}},
		"a repeated name":      {"", "id,name,id\n", []string{"failed: …columns 1 and 3 …value.schema"}},
		"a malformed header":   {"", "\"id\"x,name\n", []string{"failed: …header is malformed"}},
		"a second header":      {"", "a,b\n\ufeffa,b\n1,2\n", []string{"bad: line 2 repeats the header", `{"a":"1","b":"2"}`}},
		"decimal commas":       {"", "a,b\n1,2\n1,2,5\n", []string{`{"a":"1","b":"2"}`, "bad: line 3: …3 instead of 2…needs quotes"}},
		"totals":               {"", "a,b\n1,2\nTotal\n", []string{`{"a":"1","b":"2"}`, "bad: line 3: …totals"}},
		"text behind a quote":  {"", "a,b\n1,\"x\ny\"z\n3,4\n", []string{"bad: line 3, column 2: …doubled", `{"a":"3","b":"4"}`}},
		"an open quote":        {"", "a,b\n1,\"x\n3,4\n", []string{"failed: line 2, column 2: the quote is never closed"}},
		"Windows-1252":         {"", "a\nZo\xeb\n", []string{"failed: line 2 …csv.file.charset…windows-1252"}},
		"a backslash":          {"", "a\n\\\\server\n", []string{"failed: line 2, column 1: …rfc.4180…csv.escape.char=92"}},
		"a missing key":        {"schema.generation.key.fields=id", "a\n", []string{`failed: …names "id"`}},
	})
}

func TestQuotesEscapesAndNulls(t *testing.T) {
	const empties = "a,b,c\n,\"\",x\n"
	check(t, CSV, map[string]example{
		"inside a cell":      {"", "a,b\n5\" nail,C:\\dir\\\n", []string{`{"a":"5\" nail","b":"C:\\dir\\"}`}},
		"a space in a value": {"", "a,b\nx, y\n", []string{`{"a":"x","b":" y"}`}},
		"a space in a name":  {"", "\"a, b\",c\nx, y\n", []string{`{"a, b":"x","c":" y"}`}},
		"doubled":            {"", "a\n\"\"\"x\"\",\"\n", []string{`{"a":"\"x\","}`}},
		"escapes":            {"csv.escape.char=92", "a,b\n\"\\\"x\\\\\",y\\,\\z\n", []string{`{"a":"\"x\\","b":"y,\\z"}`}},
		"RFC 4180":           {"csv.rfc.4180.parser.enabled=true", "a\n\"\\\\s\\\"\n", []string{`{"a":"\\\\s\\"}`}},
		"escape is quote":    {"csv.escape.char=34", "a\n\"x\"\"\\\"\n", []string{`{"a":"x\"\\"}`}},
		"no quotes":          {"csv.quote.char=0", "a,b\n\"x,y\"\n", []string{`{"a":"\"x","b":"y\""}`}},
		"no separator":       {"csv.separator.char=0", "a;b\nx,y\n", []string{`{"a;b":"x,y"}`}},
		"leading space":      {"csv.ignore.leading.whitespace=false", "a\n \"x\"\n", []string{`{"a":" \"x\""}`}},
		"kept CR":            {"csv.keep.carriage.return=true", "a\r\n\"x\r\ny\"\r\n", []string{`{"a":"x\r\ny"}`}},
		"no header":          {"csv.first.row.as.header=false", "x,y;z\n", []string{`{"column01":"x","column02":"y;z"}`}},
		"nulls: neither":     {"", empties, []string{`{"a":"","b":"","c":"x"}`}},
		"nulls: separators":  {"csv.null.field.indicator=EMPTY_SEPARATORS", empties, []string{`{"a":null,"b":"","c":"x"}`}},
		"nulls: quotes":      {"csv.null.field.indicator=EMPTY_QUOTES", empties, []string{`{"a":"","b":null,"c":"x"}`}},
		"nulls: both":        {"csv.null.field.indicator=BOTH", empties, []string{`{"a":null,"b":null,"c":"x"}`}},
	})
}

func TestColumnsOfASchema(t *testing.T) {
	const schema = `value.schema={"type":"STRUCT","fieldSchemas":{"z":{"type":"INT64"},"name":{"type":"STRING","isOptional":true}}} `
	want := []string{`{"z":1,"name":"a"}`}
	check(t, CSV, map[string]example{
		"by name":           {schema, ",NAME,other,Z\n0,a,x,1\n", want},
		"the exact name":    {schema, "Z,z,name\n2,1,a\n", want},
		"by position":       {schema + "csv.first.row.as.header=false", "1,a\n", want},
		"an absent column":  {schema, "z\n1\n", []string{`{"z":1,"name":null}`}},
		"a renamed column":  {schema, "z,title\n1,a\n", []string{`failed: …no column "name"…no field "title"`}},
		"a required column": {schema + "csv.case.sensitive.field.names=true", "Z,name\n", []string{`failed: …no column "z"`}},
		"two columns":       {schema, "z,name,name\n", []string{"failed: …columns 2 and 3"}},
		"a bad cell":        {schema, "name,z\n\na,x\na,\na, 1\n", []string{"bad: line 3, column 2 (z): …int64", "bad: line 4…requires", want[0]}},
	})
}

func TestRowsThatMayNotBeData(t *testing.T) {
	for rows, want := range map[string]string{
		"x,1\nTotal,1\n,\n":              "line 3 looks like a row of totals",
		"x,1\n, SUM:\nA footnote\n":      "line 3 looks like a row of totals",
		",[kg]\nx,1\n":                   "line 2 looks like a row of units",
		"(€),(m/s)\nSum,1\n":             "line 2 looks like a row of units and line 3 looks like a row of totals",
		"Total,1\nx,Total\n":             "",
		"(5),[1]\n,(kg)\nTotal S.A.,1\n": "",
	} {
		r := open(t, CSV, "", strings.NewReader("a,b\n"+rows))
		readAll(t, r)
		if got := r.(Doubter).Doubt(); got != want {
			t.Errorf("%q: the doubt is %q, want %q", rows, got, want)
		}
	}
}

// Go's own writer makes the tables.
func TestRandomTables(t *testing.T) {
	pieces := []string{"a", "é", "𝄞", " ", ",", ";", "\t", `"`, `\`, "\n", "007", "sep=;"}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		var text strings.Builder
		w := csv.NewWriter(&text)
		w.Comma = []rune{',', ';', '\t'}[random.IntN(3)]
		w.UseCRLF = random.IntN(2) == 0
		header := []string{"a", "b", "c", "d"}[:1+random.IntN(4)]
		table := [][]string{header}
		var want []string
		for range random.IntN(6) {
			var cells, members []string
			for _, name := range header {
				cell := ""
				if name == "a" {
					cell = "x" // A row of empty cells is no row.
				}
				for range random.IntN(5) {
					cell = pieces[random.IntN(len(pieces))] + cell
				}
				cells = append(cells, cell)
				members = append(members, fmt.Sprintf("%q:%q", name, cell))
			}
			table = append(table, cells)
			want = append(want, "{"+strings.Join(members, ",")+"}")
		}
		if err := w.WriteAll(table); err != nil {
			t.Fatal(err)
		}
		settings := fmt.Sprintf("csv.rfc.4180.parser.enabled=true csv.separator.char=%d", w.Comma)
		check(t, CSV, map[string]example{fmt.Sprint("seed ", seed): {settings, text.String(), want}})
	}
}

func TestTitlesFailAFileBeforeItsFirstRow(t *testing.T) {
	const table = "id,name\n1,a\n2,b\n"
	check(t, CSV, map[string]example{
		"one title":       {"", "Report\n\n" + table, []string{"failed: line 1 …csv.skip.lines=2"}},
		"padded titles":   {"", "Report,\nMarch,\n,\n" + table, []string{"failed: …csv.skip.lines=3"}},
		"a wide title":    {"", "Report, March 5, 2024\n" + table, []string{"failed: …csv.skip.lines=1"}},
		"no header":       {"csv.first.row.as.header=false", "Report\n" + table, []string{"failed: …csv.skip.lines=1"}},
		"a bad first row": {"", "a\n1,2\n3\n", []string{"bad: line 2", `{"a":"3"}`}},
		"a long footer":   {"", "a,b\n1,2\nTotal\nEnd\n", []string{`{"a":"1","b":"2"}`, "bad: line 3", "bad: line 4"}},
		"only a footer":   {"", "a,b\nTotal\nEnd\n", []string{"bad: line 2", "bad: line 3"}},
	})
}

func TestTitlesAsWideAsTheirTable(t *testing.T) {
	check(t, CSV, map[string]example{
		"above a gap":   {"", "Sales, March\n,\nid,name\n1,a\n", []string{"failed: …csv.skip.lines=2"}},
		"labels":        {"", "Account:,12\nOwner:,Ann\nid,name\n1,a\n", []string{"failed: …csv.skip.lines=2"}},
		"above text":    {"", "# Staff, North\n\nname,city\nAnn,Rome\n", []string{"failed: …csv.skip.lines=2"}},
		"a short table": {"", "Report\nMay\nNorth\nid,v\n1,a\n", []string{"failed: …csv.skip.lines=3"}},
		"only one sign": {"", "a,b\nx,y\nz,1\n", []string{`{"a":"x","b":"y"}`, `{"a":"z","b":"1"}`}},
		"no number":     {"", "a,b\n\nx,NA\nz,1\n", []string{`{"a":"x","b":"NA"}`, `{"a":"z","b":"1"}`}},
		"not strict":    {"gregor.csv.strict.titles=false", "a,b\n\nx,y\nz,1\n", []string{`{"a":"x","b":"y"}`, `{"a":"z","b":"1"}`}},
	})
}
