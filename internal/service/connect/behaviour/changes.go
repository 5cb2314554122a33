// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"gregor/connect"
)

// Changes returns what this release does differently with a connector although it keeps its version of behaviour.
// Each is a corrected result or a closed security hole. No text has the value of a property.
func Changes(p connect.Plugin, c connect.Config) (changes []string) {
	url := strings.ToLower(c.String("connection.url"))
	onlyPrefers := strings.Contains(url, "usessl=true") && strings.Contains(url, "sslmode=prefer")
	if onlyPrefers || (c.Behaviour() != connect.Behaviour02 && asksForTLSWithoutMode(c)) {
		changes = append(changes, "useSSL=true no longer connects to a server without TLS")
	}
	if c.Behaviour() >= connect.Behaviour03 {
		return changes
	}

	adapted, _ := Adapt(p, c)
	for _, name := range differenceOf(p).corrected {
		if adapted.Has(name) {
			changes = append(changes, name+", which 0.2 ignores, takes effect")
		}
	}
	return slices.Concat(changes, correctedResults(p, c), closedHoles(c))
}

func asksForTLSWithoutMode(c connect.Config) bool {
	url := strings.ToLower(c.String("connection.url"))
	return strings.Contains(url, "mysql://") && strings.Contains(url, "usessl=true") && !strings.Contains(url, "sslmode=")
}

func correctedResults(p connect.Plugin, c connect.Config) (changes []string) {
	note := func(applies bool, change string) {
		if applies {
			changes = append(changes, change)
		}
	}
	url := c.String("connection.url")

	note(strings.Contains(url, "mysql://") || strings.Contains(url, "mariadb://"),
		"statements with a TIMESTAMP column run in db.timezone, which matters if the server has another zone")
	note(strings.Contains(url, "sessionVariables="), "sessionVariables, which 0.2 ignores, takes effect")
	note(p.Name == "sql-source" && c.String("mode") != "bulk" && !c.Has("gregor.late.commit.ms"),
		"it looks for late rows for 10 minutes, which can delay a very busy table")
	note(p.Name == "sql-sink", "times are read in the unit of their schema; those out of range or with a zone such as EST are bad records")
	note(p.Name == "statsd-source", "a negative gauge of DogStatsD is a value instead of a change")
	note(strings.Contains(c.String("format.class"), "Parquet"), "new Parquet files have correct bounds; old ones with negative decimals need a repair")
	note(c.String("errors.tolerance") == "all", "no record is skipped for a failure of the schema registry")
	return changes
}

func closedHoles(c connect.Config) (changes []string) {
	rules := regexp.MustCompile(`\.converter\.(schema\.registry\.)?rule\.(executors|actions$)`)
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if rules.MatchString(name) && c.Has(name) && !strings.HasSuffix(name, ".disabled") {
			changes = append(changes, "it fails over "+name+", because fields are not encrypted")
		}
		if strings.Contains(c[name], "${file:") || strings.Contains(c[name], "${directory:") {
			changes = append(changes, "it fails if "+name+" refers to a secret that the server itself uses")
		}
	}
	return changes
}

// Ambiguities returns what 0.2 and 0.3 do differently with a connector, so that it matters which of them it is taken for.
func Ambiguities(p connect.Plugin, c connect.Config) (subjects []string) {
	switch p.Name {
	case "directory-sink", "s3-sink", "hdfs-sink":
		subjects = append(subjects, "the types and names of columns, and the names of directories")
	case "sql-sink":
		subjects = append(subjects, "the types of new columns")
	case "rabbitmq-sink":
		subjects = append(subjects, "messages that reach no queue")
	}
	if asksForTLSWithoutMode(c) {
		subjects = append(subjects, "the check of the database's certificate")
	}
	if p.Sink != nil && strings.Contains(c["key.converter"]+c["value.converter"], "Protobuf") {
		subjects = append(subjects, "the wrappers of Protobuf")
	}
	return subjects
}
