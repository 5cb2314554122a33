// SPDX-License-Identifier: Apache-2.0

package store

import (
	"encoding/json"
	"maps"
	"strings"
)

// Gregor's own keys in the config topic. They are written only once a worker has a Java plug-in.
// Kafka's workers log and skip them, so none may begin with a prefix of theirs.
const (
	javaPrefix       = "java-"
	javaClaimPrefix  = javaPrefix + "connector-"
	javaReportPrefix = javaPrefix + "worker-"
	javaAuthorityKey = javaPrefix + "authority"
)

// Java is what the workers of a group share about their Java workers. It is immutable.
type Java struct {
	Claims    map[string]JavaClaim  // by connector
	Reports   map[string]JavaReport // by the id of Gregor's worker, also of one that has gone
	Authority JavaAuthority
}

// JavaClaim reserves a name for a Java connector. Only the leader writes it.
type JavaClaim struct {
	Type      string   `json:"type"`
	Needs     []string `json:"needs,omitempty"`     // classes of installed plug-ins
	Passwords []string `json:"passwords,omitempty"` // properties of the type PASSWORD
	// Declared has the properties that the plug-ins declare as no secrets. A stored claim may lack the list.
	Declared []string `json:"declared,omitempty"`
}

// JavaAuthority signs the certificates for the ports of the Java workers. Both fields are DER.
type JavaAuthority struct {
	Certificate []byte `json:"certificate"`
	Key         []byte `json:"private-key"`
}

// JavaState is the state of a Java worker.
type JavaState string

// The states of a Java worker.
const (
	JavaAbsent   JavaState = "absent" // no plug-in is installed
	JavaStarting JavaState = "starting"
	JavaReady    JavaState = "ready"
	JavaFailed   JavaState = "failed"
)

// JavaReport is what a worker tells of its Java worker.
type JavaReport struct {
	State   JavaState    `json:"child"`
	Problem string       `json:"problem,omitempty"` // why it is not ready, and the next step
	Crash   string       `json:"crash,omitempty"`   // why its predecessor ended, for some minutes
	Warning string       `json:"warning,omitempty"` // what is wrong although it runs
	Java    string       `json:"java,omitempty"`    // the version
	Address string       `json:"address,omitempty"` // host:port, which is also its id in its group
	Plugins []JavaPlugin `json:"plugins,omitempty"`
	Loaded  []JavaClass  `json:"loaded,omitempty"`
	Values  []string     `json:"values,omitempty"` // the names of the client properties that connectors can refer to

	// Lacks has a class that this worker has not installed, for each connector that needs one.
	Lacks map[string]string `json:"lacks,omitempty"`
	// Stale has the offsets, by key, of the statuses that a predecessor with the same address has left.
	Stale map[string]int64 `json:"stale,omitempty"`
}

// JavaPlugin is an installed plug-in.
type JavaPlugin struct {
	Name    string      `json:"name"`
	Sum     string      `json:"sum"`
	Classes []JavaClass `json:"classes,omitempty"`
}

// JavaClass is an item of GET /connector-plugins.
type JavaClass struct {
	Class   string `json:"class"`
	Type    string `json:"type"`
	Version string `json:"version,omitempty"`
}

// Record returns the record that reserves the name.
func (c JavaClaim) Record(name string) Record { return newRecord(javaClaimPrefix+name, c) }

// JavaClaimTombstone frees a name.
func JavaClaimTombstone(name string) Record { return Record{Key: javaClaimPrefix + name} }

// Record returns the record that distributes the authority.
func (a JavaAuthority) Record() Record { return newRecord(javaAuthorityKey, a) }

// Record returns the record by which a worker publishes the report.
func (r JavaReport) Record(worker string) Record { return newRecord(javaReportPrefix+worker, r) }

// JavaReportTombstone removes the report of a worker.
func JavaReportTombstone(worker string) Record { return Record{Key: javaReportPrefix + worker} }

func (j *Java) apply(r Record) error {
	if name, ok := strings.CutPrefix(r.Key, javaClaimPrefix); ok {
		return replaceEntry(&j.Claims, name, r.Value)
	}
	if worker, ok := strings.CutPrefix(r.Key, javaReportPrefix); ok {
		return replaceEntry(&j.Reports, worker, r.Value)
	}
	if r.Key != javaAuthorityKey {
		return errUnknownRecord
	}

	j.Authority = JavaAuthority{}
	if r.Value == nil {
		return nil
	}
	return json.Unmarshal(r.Value, &j.Authority)
}

// replaceEntry changes a copy of the map, which earlier snapshots share.
func replaceEntry[V JavaClaim | JavaReport](entries *map[string]V, key string, encoded []byte) error {
	next := map[string]V{}
	maps.Copy(next, *entries)
	delete(next, key)

	if encoded != nil {
		var value V
		if err := json.Unmarshal(encoded, &value); err != nil {
			return err
		}
		next[key] = value
	}
	*entries = next
	return nil
}
