// SPDX-License-Identifier: Apache-2.0

// Package docs has only tests. They check the links and the form of the pages, and the metrics that are named.
package docs

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	repository = os.DirFS("..")

	fencedCode    = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	inlineCode    = regexp.MustCompile("`[^`\n]*`")
	link          = regexp.MustCompile(`\]\(([^):\s]+)\)`)
	heading       = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchors  = regexp.MustCompile(`[^\pL\pN_ -]`)
	tableHeader   = regexp.MustCompile(`(?m)^(\|.*)\n\|-`)
	emptyCell     = regexp.MustCompile(`\| *\|`)
	metricName    = regexp.MustCompile(`\b(kafka|gregor)_[a-z0-9_]+`)
	privateTerm   = regexp.MustCompile(`(?i)\b(authority|authorities|rights|for ever|answers? to|(?:runs?|or) apart|logins|g[ai]v(?:e[sn]?|ing)\sway|foundings?|upkeep)\b`)
	generated     = regexp.MustCompile(`^# .*\n+<!--`)
	alertRule     = regexp.MustCompile(`- alert: (\w+)`)
	linkInCode    = regexp.MustCompile(`\]\((\.\./|[\w/-]+\.md\b)[^)]*\)`)
	linkTargetEnd = regexp.MustCompile(`\]\([^)]*\)`)
)

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

// prose returns a page without its code.
func prose(t *testing.T, page string) string {
	return inlineCode.ReplaceAllString(fencedCode.ReplaceAllString(read(t, page), ""), "CODE")
}

// pages returns the Markdown files that match the patterns, of which each must match some.
func pages(t *testing.T, patterns ...string) (all []string) {
	t.Helper()
	for _, pattern := range patterns {
		found, err := fs.Glob(repository, pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("no page matches %s (%v)", pattern, err)
		}
		all = append(all, found...)
	}
	return all
}

func guide(t *testing.T) []string {
	return pages(t, "README.md", "examples/README.md", "docs/guide/*.md", "docs/guide/*/*.md")
}

// handwritten returns the guide, and the pages of the reference that are not generated.
func handwritten(t *testing.T) []string {
	reference := slices.DeleteFunc(pages(t, "docs/reference/*.md"), func(page string) bool { return generated.MatchString(read(t, page)) })
	return append(guide(t), reference...)
}

// anchors returns those that GitHub makes of a page's headings.
func anchors(t *testing.T, page string) (all []string) {
	for _, h := range heading.FindAllStringSubmatch(fencedCode.ReplaceAllString(read(t, page), ""), -1) {
		all = append(all, strings.ReplaceAll(notInAnchors.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-"))
	}
	return all
}

func TestLinksLeadSomewhere(t *testing.T) {
	anchorsOf := map[string][]string{}
	for _, page := range pages(t, "*.md", "*/*.md", "docs/*/*.md", "docs/guide/*/*.md", "bench/*/*.md") {
		folder := path.Dir(page)
		if strings.HasPrefix(page, "release/README.") {
			folder = "." // They are the README of an archive or a package.
		}
		for _, l := range link.FindAllStringSubmatch(prose(t, page), -1) {
			file, anchor, _ := strings.Cut(l[1], "#")
			target := page
			if file != "" {
				target = path.Join(folder, file)
			}
			if _, err := fs.Stat(repository, target); err != nil {
				t.Errorf("%s links to %s, which does not exist", page, l[1])
				continue
			}
			if anchor == "" {
				continue
			}
			if anchorsOf[target] == nil {
				anchorsOf[target] = anchors(t, target)
			}
			if !slices.Contains(anchorsOf[target], anchor) {
				t.Errorf("%s links to %s, but that page has no such heading", page, l[1])
			}
		}
	}
}

// A tool that rewrites links can mistake Go code such as KeyValue[K, V](name) for a link, and put a path into the code.
func TestCodeContainsNoLinks(t *testing.T) {
	for _, page := range handwritten(t) {
		text := read(t, page)
		blocks := fencedCode.FindAllString(text, -1)
		spans := inlineCode.FindAllString(fencedCode.ReplaceAllString(text, ""), -1)
		for _, code := range append(blocks, spans...) {
			if target := linkInCode.FindString(code); target != "" {
				t.Errorf("%s has the target of a link in its code: %s", page, target)
			}
		}
	}
}

func TestEveryPageIsInTheIndexOfItsFolder(t *testing.T) {
	for _, page := range pages(t, "docs/*/*.md", "docs/guide/*/*.md") {
		folder, name := path.Split(page)
		if name != "README.md" && !strings.Contains(read(t, folder+"README.md"), "]("+name) {
			t.Errorf("%sREADME.md does not link to %s", folder, name)
		}
	}
}

func TestTablesHaveHeaders(t *testing.T) {
	for _, page := range append(guide(t), pages(t, "docs/reference/*.md")...) {
		for _, header := range tableHeader.FindAllStringSubmatch(prose(t, page), -1) {
			if emptyCell.MatchString(header[1]) {
				t.Errorf("%s: a column has no title: %s", page, header[1])
			}
		}
	}
}

func TestMonitoringListsEveryAlert(t *testing.T) {
	page := read(t, "docs/guide/monitoring.md")
	rules := alertRule.FindAllStringSubmatch(read(t, "release/monitoring/alerts.yml"), -1)
	for _, rule := range rules {
		if !strings.Contains(page, "\n| `"+rule[1]+"`") {
			t.Errorf("docs/guide/monitoring.md has no row for the alert %s", rule[1])
		}
	}
	if rows := strings.Count(page, "\n| `Gregor"); rows != len(rules) {
		t.Errorf("docs/guide/monitoring.md lists %d alerts, want the %d of alerts.yml", rows, len(rules))
	}
}

// Readers search for the usual words: CA, permissions, indefinitely, alias, standalone, authentication, demotion, incarnation
// and maintenance.
func TestTheGuideUsesTheTermsOfTheField(t *testing.T) {
	for _, page := range handwritten(t) {
		text := linkTargetEnd.ReplaceAllString(prose(t, page), "]")
		if found := privateTerm.FindAllString(strings.ReplaceAll(text, "certificate authority", "CA"), -1); found != nil {
			t.Errorf("%s has %q", page, found)
		}
	}
}

// The reference is generated from the catalogue of metrics. Those of the process are checked with a real node.
func TestMonitoringNamesExistingMetrics(t *testing.T) {
	reference := read(t, "docs/reference/metrics.md")
	for _, file := range []string{"release/monitoring/alerts.yml", "release/monitoring/dashboard.json", "docs/guide/monitoring.md"} {
		names := metricName.FindAllString(strings.ReplaceAll(read(t, file), "kafka_exporter", ""), -1)
		if len(names) == 0 {
			t.Errorf("%s names no metric", file)
		}
		for _, name := range names {
			suffix, ofTask := strings.CutPrefix(name, "gregor_connect_task_")
			if ofTask && strings.Contains(read(t, "docs/guide/connect/delivery.md"), "\n| `"+suffix) {
				continue // The metrics of Connect's tasks are listed in the guide.
			}
			if !strings.Contains(reference, "\n| "+name+" |") {
				t.Errorf("%s names the metric %s, which is not in the reference", file, name)
			}
		}
	}
}
