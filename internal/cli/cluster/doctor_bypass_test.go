// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// mayJudge are the only functions that may give a finding a state other than ok, or a remedy. Do not add a check of the
// cluster here: give its fault a cause in package diagnose, so that the console and the alerts can report it too.
var mayJudge = []string{
	// These print the causes, their count, and what is unknown.
	"findingOf", "limited", "partitionFindings", "recordFindings", "unknownFinding", "unknownTables", "unlistedTopicsFinding",
	// These check the way from the caller's machine to the brokers.
	"clientFinding", "checkSeed", "dialCheck", "askSeed", "expiredFinding", "checkAddresses", "checkAddress",
	// These check the caller's machine.
	"clockFinding", "checkFileTimes", "diskSpace", "diskFinding", "checkSegments", "boundJournalFinding", "checkVolume",
	"fileLimit", "fileLimitFinding",
}

// comparesReleases tells whether a file describes what the caller's program would change, which is no fault of the cluster.
func comparesReleases(file string) bool {
	return strings.HasPrefix(file, "doctor_upgrade") || file == "doctor_releases.go"
}

func TestNoCheckBypassesTheCauses(t *testing.T) {
	t.Parallel()
	for _, file := range assert.Must(filepath.Glob("*.go")) {
		if !strings.HasSuffix(file, "_test.go") && !comparesReleases(file) {
			for _, place := range bypasses(file, nil) {
				t.Errorf("%s judges by itself; want a cause of package diagnose, printed with named", place)
			}
		}
	}
}

func TestBypassesAreFound(t *testing.T) {
	t.Parallel()
	for statement, want := range map[string]bool{
		`return Finding{State: stateWarning}`:   true,
		`return []Finding{{State: "problem"}}`:  true,
		`return Finding{"c", stateProblem, ""}`: true,
		`f.State = worst`:                       true,
		`f.Check, f.Do = "c", "do that"`:        true,
		`return findingOf(diagnose.Cause{})`:    true,
		`return Finding{State: stateOK}`:        false,
		`return f.State == stateProblem`:        false,
	} {
		got := bypasses("doctor_new.go", []byte("package p; func check() { "+statement+" }"))
		assert.Equal(t, "whether this is a bypass: "+statement, len(got) > 0, want)
	}
}

// bypasses reads the file if source is nil.
func bypasses(file string, source []byte) (places []string) {
	var text any
	if source != nil {
		text = source
	}
	files := token.NewFileSet()
	isOfDoctor := strings.HasPrefix(file, "doctor") // Other files have types of their own with a field State.
	judges := func(field, value ast.Expr) bool {
		name := "." + types.ExprString(field)
		isFault := strings.HasSuffix(name, ".State") && types.ExprString(value) != "stateOK"
		return isOfDoctor && (isFault || strings.HasSuffix(name, ".Do"))
	}

	ast.Inspect(assert.Must(parser.ParseFile(files, file, text, 0)), func(node ast.Node) bool {
		found := false
		switch n := node.(type) {
		case *ast.FuncDecl:
			return !slices.Contains(mayJudge, n.Name.Name)
		case *ast.GenDecl:
			return n.Tok != token.CONST
		case *ast.BinaryExpr:
			return n.Op != token.EQL && n.Op != token.NEQ
		case *ast.Ident:
			found = n.Name == "stateWarning" || n.Name == "stateProblem"
		case *ast.CompositeLit:
			found = n.Type != nil && strings.HasSuffix(types.ExprString(n.Type), "diagnose.Cause")
		case *ast.KeyValueExpr:
			found = judges(n.Key, n.Value)
		case *ast.AssignStmt:
			for i, field := range n.Lhs {
				found = found || judges(field, n.Rhs[min(i, len(n.Rhs)-1)])
			}
		}
		if found {
			places = append(places, fmt.Sprint(files.Position(node.Pos())))
		}
		return true
	})
	return places
}
