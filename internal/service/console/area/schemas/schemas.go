// SPDX-License-Identifier: Apache-2.0

// Package schemas shows and changes the subjects of a schema registry.
package schemas

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"gregor/internal/base/textfile"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/schema"
	"gregor/internal/service/console/route"
)

// Area returns the routes of schemas.
func Area(r Registry) route.Area {
	return route.Area{
		Name: "schemas",
		Routes: []route.Route{
			route.List("schemas", "Describe on each subject", r.listSubjects).Every(route.ServicePeriod),
			route.Read("schema", "Describe on the subject", r.readSubject).Every(route.ServicePeriod),
			route.Change("schema/register", "Write on the subject", r.register),
			route.Change("schema/compatibility", "AlterConfigs on the subject", r.setCompatibility),
			route.Change("schema/delete", "Delete on the subject", r.deleteSubject),
		},
		Counts: route.CountNames("schemas", r.subjectNames),
		Causes: r.causes,
		Names:  r.subjectNames,
	}
}

type subjectRow struct {
	Subject     string
	SchemaType  string `find:""`
	Version, ID int
	Topic       string // that uses it, by the topic name strategy
}

func completeSubject(c *route.Call, r *subjectRow) {
	r.SchemaType = cmp.Or(r.SchemaType, string(schema.Avro))
	for _, suffix := range []string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(r.Subject, suffix); ok {
			if _, _, err := c.Topic(topic); err == nil {
				r.Topic = topic
			}
		}
	}
}

func (r Registry) listSubjects(c *route.Call, _ route.None) (rows []subjectRow, err error) {
	if err := r.ask(c, http.MethodGet, "/schemas?latestOnly=true", nil, &rows); err != nil {
		return nil, err
	}
	for i := range rows {
		completeSubject(c, &rows[i])
	}
	return rows, nil
}

func (r Registry) subjectNames(c *route.Call) (found []route.Match) {
	var names []string
	_ = r.ask(c, http.MethodGet, "/subjects", nil, &names) // The screen of schemas reports errors.
	for _, name := range names {
		found = append(found, route.Match{Kind: "Schema", Name: name, Path: []string{"schemas", name}})
	}
	return found
}

func (r Registry) causes(c *route.Call) (causes []diagnose.Cause) {
	var refusals []activity.Refusal
	_ = r.ask(c, http.MethodGet, "/gregor/refusals", nil, &refusals) // Other registries lack this route.
	for _, refusal := range refusals {
		causes = append(causes, diagnose.IncompatibleSchema(refusal, time.Now()))
	}
	return causes
}

type subjectVersion struct {
	Subject string
	Version int // 0: the latest, or for a deletion all
}

type subjectDetail struct {
	subjectRow
	Schema, CompatibilityLevel string
	References                 []schema.Reference
	Versions                   []int
}

func (r Registry) readSubject(c *route.Call, in subjectVersion) (d subjectDetail, err error) {
	// Without a subject, the paths would be those of the whole registry.
	if in.Subject == "" {
		return d, route.Invalid("Name a subject.")
	}
	const latest = -1
	name := route.PathSegment(in.Subject)
	if err := r.ask(c, http.MethodGet, fmt.Sprintf("/subjects/%s/versions/%d", name, cmp.Or(in.Version, latest)), nil, &d); err != nil {
		return d, err
	}
	if err := r.ask(c, http.MethodGet, "/subjects/"+name+"/versions", nil, &d.Versions); err != nil {
		return d, err
	}
	if err := r.ask(c, http.MethodGet, "/config/"+name+"?defaultToGlobal=true", nil, &d); err != nil {
		return d, err
	}
	completeSubject(c, &d.subjectRow)
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(d.Schema), "", "  ") == nil {
		d.Schema = indented.String()
	}
	return d, nil
}

type schemaForm struct {
	Subject, SchemaType, Schema string
	References                  []schema.Reference
}

// command has FILE in the place of a file with the schema.
func (in schemaForm) command() string {
	args := []any{in.Subject, strings.ToLower(cmp.Or(in.SchemaType, string(schema.Avro)))}
	for _, r := range in.References {
		reference := r.Name + "=" + r.Subject + ":latest"
		if r.Version > 0 {
			reference = fmt.Sprintf("%s=%s:%d", r.Name, r.Subject, r.Version)
		}
		args = append(args, reference)
	}
	return diagnose.Command("schema register {} FILE --type {}"+strings.Repeat(" --reference {}", len(in.References)), args...)
}

func (r Registry) register(c *route.Call, in schemaForm) (*route.Plan, error) {
	if in.Subject == "" {
		return nil, route.Invalid("Name a subject.")
	}
	path := "/subjects/" + route.PathSegment(in.Subject) + "/versions"
	body := schema.Source{Format: schema.Format(in.SchemaType), Text: textfile.TrimMark(in.Schema), References: in.References}
	if !strings.EqualFold(in.SchemaType, string(schema.Protobuf)) {
		body.Text = string(schema.WithoutComments([]byte(body.Text)))
	}
	var test struct {
		Compatible bool `json:"is_compatible"`
		Messages   []string
	}
	err := r.ask(c, http.MethodPost, "/compatibility"+path+"?verbose=true", body, &test)
	switch {
	case err != nil && c.Explain(err).Status == http.StatusUnprocessableEntity:
		return nil, route.Invalid("%v", err)
	case err != nil:
		return nil, err
	}

	version, err := r.versionOf(c, in.Subject, body)
	switch {
	case err != nil:
		return nil, err
	case version > 0:
		return &route.Plan{Summary: fmt.Sprintf("This schema is version %d of %s already.", version, in.Subject)}, nil
	case !test.Compatible:
		return nil, route.Invalid("The registry would refuse this schema: %.1000s.", strings.Join(test.Messages, "; "))
	}

	p := &route.Plan{Summary: "The schema is compatible. It becomes the next version of " + in.Subject + ".", Command: in.command()}
	p.Apply = func() error {
		if err := r.ask(c, http.MethodPost, path, body, nil); err != nil {
			return err
		}
		p.Done = "Registered the schema under " + in.Subject + "."
		if version, _ := r.versionOf(c, in.Subject, body); version > 0 { // The change has succeeded in either case.
			p.Done = fmt.Sprintf("Registered version %d of %s.", version, in.Subject)
		}
		return nil
	}
	return p, nil
}

// versionOf returns 0 if the subject does not have the schema.
func (r Registry) versionOf(c *route.Call, subject string, source schema.Source) (int, error) {
	var found struct{ Version int }
	err := r.ask(c, http.MethodPost, "/subjects/"+route.PathSegment(subject), source, &found)
	if err != nil && c.Explain(err).Status == http.StatusNotFound {
		return 0, nil
	}
	return found.Version, err
}

func (r Registry) setCompatibility(c *route.Call, in struct{ Subject, Level string }) (*route.Plan, error) {
	d, err := r.readSubject(c, subjectVersion{Subject: in.Subject})
	if err != nil {
		return nil, err
	}
	p := &route.Plan{
		Summary: fmt.Sprintf("Changes the level for new versions from %s to %s.", d.CompatibilityLevel, in.Level),
		Command: diagnose.Command("schema compatibility {} --set {}", in.Subject, in.Level),
		Done:    fmt.Sprintf("Set the compatibility level of %s to %s.", in.Subject, in.Level),
		Apply: func() error {
			return r.ask(c, http.MethodPut, "/config/"+route.PathSegment(in.Subject), map[string]string{"compatibility": in.Level}, nil)
		},
	}
	if in.Level == "NONE" {
		p.Warning = "Producers can then register schemas that consumers cannot read."
	}
	return p, nil
}

func (r Registry) deleteSubject(c *route.Call, in subjectVersion) (*route.Plan, error) {
	d, err := r.readSubject(c, in)
	if err != nil {
		return nil, err
	}
	c.DependOn("the schema has the id %d, among the versions %v", d.ID, d.Versions)
	p := &route.Plan{}
	path := "/subjects/" + route.PathSegment(in.Subject)
	var what string
	if in.Version == 0 {
		what = in.Subject + " with " + diagnose.Count(len(d.Versions), "version")
		p.Command = diagnose.Command("schema delete", in.Subject)
		p.Confirm = in.Subject
	} else {
		path += fmt.Sprint("/versions/", d.Version)
		what = fmt.Sprintf("version %d of %s", d.Version, in.Subject)
		p.Command = diagnose.Command("schema delete {} --version {}", in.Subject, d.Version)
	}
	p.Summary = "Deletes " + what + ". Existing records stay readable."
	p.Done = "Deleted " + what + "."
	p.Apply = func() error { return r.ask(c, http.MethodDelete, path, nil, nil) }
	return p, nil
}
