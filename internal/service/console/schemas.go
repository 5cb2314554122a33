// SPDX-License-Identifier: Apache-2.0

package console

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/security/acl"
	"gregor/internal/service/httpd"
)

func init() {
	areas = append(areas, area{name: "schemas", names: subjectNames, counts: countNames("schemas", subjectNames), causes: schemaCauses, routes: func() []route {
		return []route{
			list("schemas", "Describe on each subject", listSubjects).every(servicePeriod),
			read("schema", "Describe on the subject", readSubject).every(servicePeriod),
			change("schema/register", "Write on the subject", registerSchema),
			change("schema/compatibility", "AlterConfigs on the subject", setCompatibility),
			change("schema/delete", "Delete on the subject", deleteSubject),
		}
	}})
}

// askRegistry sends a request. Outside of a plan's apply it can only read and test compatibility.
func (c *call) askRegistry(method, path string, in, out any) error {
	needed := acl.Describe
	if method != http.MethodGet && !strings.HasPrefix(path, "/compatibility/") {
		needed = acl.Alter
		if !c.applying {
			return errViewOnly
		}
	}
	schemas, err := c.recordRegistry(c.person)
	if schemas == nil {
		return cmp.Or[error](err, &failure{http.StatusNotImplemented, "The schema registry does not run here. Start it, or set gregor.console.registry.url.", diagnose.Command("server --with registry")})
	}
	if _, _, knowsPerson := c.env.Sibling("registry", c.person); !knowsPerson {
		if err := c.require(acl.Cluster, needed, acl.ClusterName); err != nil {
			return err
		}
	}
	err = schemas.Do(c.ctx, method, path, in, out)
	if e, ok := errors.AsType[*registryclient.Error](err); ok {
		return serviceError(httpd.Errorf(e.Status, "%s", e.Message))
	}
	return err
}

type subjectRow struct {
	Subject     string
	SchemaType  string `find:""`
	Version, ID int
	Topic       string // that uses it, by the topic name strategy
}

func (c *call) completeSubject(r *subjectRow) {
	r.SchemaType = cmp.Or(r.SchemaType, string(schema.Avro))
	for _, suffix := range []string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(r.Subject, suffix); ok {
			if _, _, err := c.topic(topic); err == nil {
				r.Topic = topic
			}
		}
	}
}

func listSubjects(c *call, _ none) (rows []subjectRow, err error) {
	err = c.askRegistry(http.MethodGet, "/schemas?latestOnly=true", nil, &rows)
	for i := range rows {
		c.completeSubject(&rows[i])
	}
	return rows, err
}

func subjectNames(c *call) (found []match) {
	var names []string
	_ = c.askRegistry(http.MethodGet, "/subjects", nil, &names) // the screen reports errors
	for _, name := range names {
		found = append(found, match{"Schema", name, []string{"schemas", name}})
	}
	return found
}

func schemaCauses(c *call) (causes []diagnose.Cause) {
	var refusals []activity.Refusal
	_ = c.askRegistry(http.MethodGet, "/gregor/refusals", nil, &refusals) // other registries lack the route
	for _, r := range refusals {
		causes = append(causes, diagnose.IncompatibleSchema(r, time.Now()))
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

func readSubject(c *call, in subjectVersion) (d subjectDetail, err error) {
	if in.Subject == "" { // the paths would be those of the whole registry
		return d, invalid("Name a subject.")
	}
	name := pathSegment(in.Subject)
	if err := c.askRegistry(http.MethodGet, fmt.Sprintf("/subjects/%s/versions/%d", name, cmp.Or(in.Version, -1)), nil, &d); err != nil {
		return d, err
	}
	c.completeSubject(&d.subjectRow)
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(d.Schema), "", "  ") == nil {
		d.Schema = indented.String()
	}
	err = cmp.Or(c.askRegistry(http.MethodGet, "/subjects/"+name+"/versions", nil, &d.Versions), c.askRegistry(http.MethodGet, "/config/"+name+"?defaultToGlobal=true", nil, &d))
	return d, err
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

func registerSchema(c *call, in schemaForm) (*plan, error) {
	if in.Subject == "" {
		return nil, invalid("Name a subject.")
	}
	path := "/subjects/" + pathSegment(in.Subject) + "/versions"
	body := schema.Source{Format: schema.Format(in.SchemaType), Text: strings.TrimPrefix(in.Schema, "\uFEFF"), References: in.References}
	var test struct {
		Compatible bool `json:"is_compatible"`
		Messages   []string
	}
	switch err := c.askRegistry(http.MethodPost, "/compatibility"+path+"?verbose=true", body, &test); {
	case err != nil && c.explain(err).Status == http.StatusUnprocessableEntity:
		return nil, invalid("%v", err)
	case err != nil:
		return nil, err
	case !test.Compatible:
		return nil, invalid("The registry would refuse this schema: %.1000s.", strings.Join(test.Messages, "; "))
	}
	return &plan{
		Summary: "The schema is compatible. It becomes the next version of " + in.Subject + ", unless it is registered already.", Done: "Registered the schema.",
		Command: in.command(), apply: func() error { return c.askRegistry(http.MethodPost, path, body, nil) },
	}, nil
}

func setCompatibility(c *call, in struct{ Subject, Level string }) (*plan, error) {
	d, err := readSubject(c, subjectVersion{Subject: in.Subject})
	p := &plan{Summary: fmt.Sprintf("Changes the level for new versions from %s to %s.", d.CompatibilityLevel, in.Level), Done: "Set the compatibility level."}
	p.Command = diagnose.Command("schema compatibility {} --set {}", in.Subject, in.Level)
	if in.Level == "NONE" {
		p.Warning = "Producers can then register schemas that consumers cannot read."
	}
	p.apply = func() error {
		return c.askRegistry(http.MethodPut, "/config/"+pathSegment(in.Subject), map[string]string{"compatibility": in.Level}, nil)
	}
	return p, err
}

func deleteSubject(c *call, in subjectVersion) (*plan, error) {
	d, err := readSubject(c, in)
	path, what := "/subjects/"+pathSegment(in.Subject), in.Subject+" with "+diagnose.Count(len(d.Versions), "version")
	p := &plan{Confirm: in.Subject, Command: diagnose.Command("schema delete", in.Subject)}
	if in.Version != 0 {
		path, what = fmt.Sprint(path, "/versions/", d.Version), fmt.Sprintf("version %d of %s", d.Version, in.Subject)
		p = &plan{Command: diagnose.Command("schema delete {} --version {}", in.Subject, strconv.Itoa(d.Version))}
	}
	p.Summary, p.Done = "Deletes "+what+". Existing records stay readable.", "Deleted "+what+"."
	p.apply = func() error { return c.askRegistry(http.MethodDelete, path, nil, nil) }
	return p, err
}
