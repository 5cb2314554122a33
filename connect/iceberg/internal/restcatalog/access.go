// SPDX-License-Identifier: Apache-2.0

package restcatalog

import (
	"encoding/json"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/connect/iceberg/internal/catalog"
)

// properties are settings by Iceberg's names.
type properties map[string]string

// UnmarshalJSON also takes numbers and booleans, although the protocol asks for strings.
func (p *properties) UnmarshalJSON(b []byte) error {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(b, &members); err != nil {
		return err
	}

	*p = properties{}
	for name, member := range members {
		var text string
		if json.Unmarshal(member, &text) != nil {
			text = string(member)
		}
		(*p)[name] = text
	}
	return nil
}

func (p properties) with(overrides properties) properties {
	all := properties{}
	maps.Copy(all, p)
	maps.Copy(all, overrides)
	return all
}

// tableConfig is the part of a LoadTableResult that says how to reach the table.
type tableConfig struct {
	Config      properties `json:"config"`
	Credentials []struct {
		Prefix string     `json:"prefix"`
		Config properties `json:"config"`
	} `json:"storage-credentials"`
}

// over returns the catalog's properties, replaced by the table's, and then by the credentials with the longest prefix of the location.
func (t tableConfig) over(ofCatalog properties, location string) properties {
	var chosen properties
	longest := -1
	for _, c := range t.Credentials {
		if strings.HasPrefix(location+"/", c.Prefix) && len(c.Prefix) > longest {
			chosen, longest = c.Config, len(c.Prefix)
		}
	}

	all := ofCatalog.with(t.Config)
	all["token"] = t.Config["token"]
	if chosen["s3.access-key-id"] != "" { // The session of other keys must not stay.
		maps.DeleteFunc(all, func(name, _ string) bool { return strings.HasPrefix(name, "s3.session-token") })
	}
	return all.with(chosen)
}

// assumedLifetime applies to credentials without a stated end. It is the shortest session that AWS issues.
const assumedLifetime = 15 * time.Minute

// tableAccess is how to reach one table.
type tableAccess struct {
	location string
	config   properties
	// token is for commits to the table, or is empty.
	token string
	// The credentials in config are renewed after half of their lifetime, which leaves the other half for a long upload.
	received, renewAt, expires time.Time
}

func newTableAccess(location string, config properties, now time.Time) tableAccess {
	a := tableAccess{location: location, config: config, token: config["token"], received: now}
	for name, value := range config {
		isExpiry := name == "s3.session-token-expires-at-ms" || strings.HasPrefix(name, "adls.sas-token-expires-at-ms")
		millis, err := strconv.ParseInt(value, 10, 64)
		if isExpiry && err == nil && (a.expires.IsZero() || millis < a.expires.UnixMilli()) {
			a.expires = time.UnixMilli(millis)
		}
	}

	if a.expires.IsZero() {
		a.expires = now.Add(assumedLifetime)
	}
	a.renewAt = now.Add(a.expires.Sub(now) / 2)
	return a
}

// accessCache has the access to each table that was loaded.
type accessCache struct {
	mu     sync.Mutex // It is a leaf.
	tables map[string]tableAccess
}

func (c *accessCache) of(name catalog.Name) tableAccess {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tables[name.String()]
}

// offer keeps the earlier credentials until they are due. A catalog may send new ones with each answer, and each change costs the
// store's connections. Other names of properties count at once, because the answer to a creation may have had no credentials.
func (c *accessCache) offer(name catalog.Name, offered tableAccess) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tables == nil {
		c.tables = map[string]tableAccess{}
	}

	a := c.tables[name.String()]
	hasSameNames := maps.EqualFunc(a.config, offered.config, func(string, string) bool { return true })
	if a.location != offered.location || !hasSameNames || !offered.received.Before(a.renewAt) {
		a = offered
	}
	a.token = offered.token
	c.tables[name.String()] = a
}

func (c *accessCache) setRenewal(name catalog.Name, at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a, isKnown := c.tables[name.String()]; isKnown {
		a.renewAt = at
		c.tables[name.String()] = a
	}
}
