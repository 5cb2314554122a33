// SPDX-License-Identifier: Apache-2.0

package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/config"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/recordtext"
)

// checkedPart is the keys or the values of a topic with a schema check.
type checkedPart struct {
	isKey    bool
	strategy schema.Strategy
}

func checkedParts(checks config.SchemaChecks) (parts []checkedPart) {
	for i, check := range []config.SchemaCheck{checks.Key, checks.Value} {
		if check.ID {
			strategy, _ := schema.ParseStrategy(check.Strategy) // The setting admits only known strategies.
			parts = append(parts, checkedPart{isKey: i == 0, strategy: strategy})
		}
	}
	return parts
}

// describeChecks says under which subjects a topic needs the schemas of its records.
func describeChecks(topic string, parts []checkedPart) string {
	var needs []string
	for _, p := range parts {
		subject := p.strategy.Subject(topic, p.isKey, "<record name>")
		needs = append(needs, fmt.Sprintf("%ss whose schema is registered under the subject %s", partName(p.isKey), subject))
	}
	return topic + " accepts only " + strings.Join(needs, ", and ")
}

// schemaUse is a schema that must be registered under a subject.
type schemaUse struct {
	subject string
	id      schema.Identifier
}

// checkSchemas fails if the target's schema check would refuse a record for its schema. Subjects
// belong to a topic's name, so a new topic usually lacks them. Only the records tell which schemas
// are needed, so the source is read once more for this.
func (c *copier) checkSchemas(ctx context.Context) error {
	parts := checkedParts(c.target.config.SchemaChecks)
	if len(parts) == 0 {
		return nil
	}
	err := c.findMissingSchemas(ctx, parts)
	if err == nil {
		return nil
	}

	var without string
	for _, p := range parts {
		without += " -c gregor." + partName(p.isKey) + ".schema.check=none"
	}
	return fmt.Errorf("%s: %w\nFor a new topic without the check, add%s", describeChecks(c.Target, parts), err, without)
}

func (c *copier) findMissingSchemas(ctx context.Context, parts []checkedPart) error {
	registry, err := c.ClusterRegistry(ctx)
	if err != nil {
		return err
	}

	uses := map[schemaUse]bool{}
	c.source.begin("checking the schemas of")
	err = c.source.readInTurn(ctx, func(r *kgo.Record) error {
		for _, p := range parts {
			if err := p.addUse(ctx, uses, registry, c.Target, r); err != nil {
				return fmt.Errorf("the schema of the %s at offset %d of %s-%d is unknown: %w", partName(p.isKey), r.Offset, r.Topic, r.Partition, err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}

	subjects := map[string]bool{}
	for use := range uses {
		subjects[use.subject] = true
	}
	for subject := range subjects {
		if err := dropRegistered(ctx, uses, registry, subject); err != nil {
			return fmt.Errorf("the subject %s cannot be read: %w", subject, err)
		}
	}
	return missingSchemas(uses)
}

func (p checkedPart) addUse(ctx context.Context, uses map[schemaUse]bool, from *registryclient.Client, topic string, r *kgo.Record) error {
	data := r.Value
	if p.isKey {
		data = r.Key
	}
	if data == nil {
		return nil
	}

	header := recordtext.LastHeader(r, schema.HeaderName(p.isKey))
	envelope, err := schema.ReadEnvelope(data, header)
	if err != nil {
		return err
	}
	v, err := from.Split(ctx, data, header)
	if err != nil {
		return err
	}
	uses[schemaUse{p.strategy.Subject(topic, p.isKey, v.Name(v.Indexes)), envelope.Identifier}] = true
	return nil
}

// dropRegistered removes the uses that a subject covers. Softly deleted versions count, as they do for the brokers.
func dropRegistered(ctx context.Context, uses map[schemaUse]bool, registry *registryclient.Client, subject string) error {
	var versions []int
	err := registry.Do(ctx, http.MethodGet, registryclient.SubjectPath(subject)+"/versions?deleted=true", nil, &versions)
	if err != nil && !registryclient.IsNotFound(err) {
		return err
	}

	registered := map[int]bool{}
	for _, version := range versions {
		var found schema.Identifier
		if err := registry.Do(ctx, http.MethodGet, registryclient.VersionPath(subject, version)+"?deleted=true", nil, &found); err != nil {
			return err
		}
		delete(uses, schemaUse{subject, schema.Identifier{ID: found.ID}})
		delete(uses, schemaUse{subject, schema.Identifier{GUID: found.GUID}})
		registered[found.ID] = true
	}

	// A record can also have the GUID that Confluent's registry gave its schema, which a version does not report.
	for use := range uses {
		if use.subject != subject || use.id.GUID == uuid.Nil() {
			continue
		}
		var ids []struct {
			Context string `json:"context"`
			ID      int    `json:"id"`
		}
		if err := registry.Do(ctx, http.MethodGet, "/schemas/guids/"+use.id.String()+"/ids?deleted=true", nil, &ids); err != nil {
			return err
		}
		for _, found := range ids {
			if found.Context == "." && registered[found.ID] {
				delete(uses, use)
			}
		}
	}
	return nil
}

// missingSchemas lists the oldest schema first, which is the order in which compatibility lets them be registered.
func missingSchemas(uses map[schemaUse]bool) error {
	if len(uses) == 0 {
		return nil
	}
	byAge := func(a, b schemaUse) int {
		return cmp.Or(cmp.Compare(a.subject, b.subject), cmp.Compare(a.id.ID, b.id.ID))
	}
	lines := []string{"schemas of the records are missing there. Register them, with --reference if they have references:"}
	for _, use := range slices.SortedFunc(maps.Keys(uses), byAge) {
		// The title of a JSON schema can be any text, which must not get into a command that the user pastes.
		isPlainWord := strings.Trim(strings.ToLower(use.subject), "abcdefghijklmnopqrstuvwxyz0123456789._-") == ""
		if use.id.GUID != uuid.Nil() || !isPlainWord {
			lines = append(lines, fmt.Sprintf("  the schema %s under %q", use.id, use.subject))
		} else {
			lines = append(lines, fmt.Sprintf("  gregor schema get --id %s | gregor schema register %s -", use.id, use.subject))
		}
	}
	return errors.New(strings.Join(lines, "\n"))
}
