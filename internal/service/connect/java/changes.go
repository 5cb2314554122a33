// SPDX-License-Identifier: Apache-2.0

package java

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/store"
)

// Change is a new configuration of a connector.
type Change struct {
	Name   string
	Config connect.Config

	MustBeNew    bool
	InitialState string // with MustBeNew

	// Replaces, unless it is nil, is the configuration from which Config was derived, and which must still be the stored one.
	Replaces map[string]string
}

// Save creates or changes a connector. On a follower it returns a *herder.WrongWorkerError.
func (r *Runtime) Save(ctx context.Context, c Change) (created bool, _ error) {
	c, err := r.keepHidden(ctx, c)
	if err != nil {
		return false, err
	}
	if err := herder.CheckStorable(c.Name, c.Config, store.ConnectorRecord(c.Name, c.Config, "")); err != nil {
		return false, err
	}
	if c.Name == "" || c.Name != strings.TrimSpace(c.Name) || strings.ContainsAny(c.Name, `/\%`) {
		// Jetty refuses such paths, so the connector could be created but never deleted.
		return false, herder.Errorf(http.StatusBadRequest, `A Java connector needs a name without /, \, %% and spaces at its ends`)
	}
	sent := c.Config.With("name", c.Name)
	if err := r.checkSent(sent); err != nil {
		return false, err
	}

	complete, claim, err := r.complete(ctx, sent)
	if err != nil {
		return false, err
	}
	request := Request{Method: http.MethodPut, Path: connectorPath(c.Name) + "/config"}
	request.Body, _ = json.Marshal(complete) // Strings cannot fail.
	if c.MustBeNew {
		request = Request{Method: http.MethodPost, Path: "/connectors"}
		request.Body, _ = json.Marshal(map[string]any{
			"name": c.Name, "config": complete, "initial_state": cmp.Or(strings.ToUpper(c.InitialState), store.Running),
		})
	}

	err = r.withClaim(ctx, c.Name, claim, func() error {
		if err := r.checkUnchanged(ctx, c); err != nil {
			return err
		}
		if err := r.createControlTopic(ctx, complete); err != nil {
			return unsentError{err}
		}
		earlier := r.Connectors(ctx)[c.Name]
		response, err := r.Call(ctx, request)
		created = response.Status == http.StatusCreated
		if err == nil && claim.Type == "sink" && earlier.Unknown == nil {
			for _, topic := range topicsToCreate(r.settings, earlier.Config, sent) {
				r.herder.AutoCreateTopic(ctx, topic)
			}
		}
		return err
	})
	r.Refresh(ctx)
	return created, r.secretsOf(sent, settingsOf(claim)).HideError(err)
}

// topicsToCreate returns the topics that a sink lists for the first time. The child's consumers create none, because they would create
// deleted topics too.
func topicsToCreate(settings, earlier, sent connect.Config) []string {
	for _, name := range []string{"allow.auto.create.topics", "bootstrap.servers"} {
		if sent.Has("consumer.override."+name) || settings.Has("consumer."+name) || settings.Has(workerPrefix+"consumer."+name) {
			return nil
		}
	}
	known := earlier.List("topics")
	return slices.DeleteFunc(sent.List("topics"), func(topic string) bool { return slices.Contains(known, topic) })
}

// createControlTopic does what Iceberg's sink leaves to auto.create.topics.enable. Without the topic it never commits.
func (r *Runtime) createControlTopic(ctx context.Context, complete connect.Config) error {
	name := cmp.Or(complete.String("iceberg.control.topic"), "control-iceberg")
	if complete[icebergBrokers] != referenceTo("bootstrap.servers") || strings.Contains(name, "${") {
		return nil
	}
	if err := r.herder.EnsureTopic(ctx, name); err != nil {
		return herder.Errorf(http.StatusServiceUnavailable, "Cannot find or create the iceberg.control.topic: %v", err)
	}
	return nil
}

func (r *Runtime) checkUnchanged(ctx context.Context, c Change) error {
	if c.Replaces == nil {
		return nil
	}
	stored, err := r.currentConfigs(ctx)
	if err == nil && !maps.Equal(asSent(stored.Connectors[c.Name].Config), c.Replaces) {
		return errConflict
	}
	return err
}

// checkSent refuses what the child would silently ignore.
func (r *Runtime) checkSent(sent connect.Config) error {
	for _, name := range slices.Sorted(maps.Keys(sent)) {
		if strings.HasPrefix(name, "gregor.") && name != RuntimeProperty {
			return herder.Errorf(http.StatusBadRequest, "%.200s has no effect on a Java connector, which Kafka's worker runs. Remove it", name)
		}
	}
	if err := checkVariables(r.settings, sent); err != nil {
		return herder.Errorf(http.StatusBadRequest, "%v", err)
	}
	return nil
}

// complete returns a configuration as a child gets it, when all children can run it.
func (r *Runtime) complete(ctx context.Context, sent connect.Config) (_ connect.Config, claim store.JavaClaim, _ error) {
	if err := r.checkAllowed(); err != nil {
		return nil, claim, herder.Errorf(http.StatusForbidden, "This worker accepts no Java connectors: %v", err)
	}

	config, installed := maps.Clone(sent), r.installedClasses()
	if err := r.nameConverters(config, installed); err != nil {
		return nil, claim, herder.Errorf(http.StatusBadRequest, "%v", err)
	}
	if err := r.awaitCanRun(ctx, installed.neededBy(config)); err != nil {
		return nil, claim, err
	}

	class, found := r.loadedClasses().find(config.String("connector.class"))
	if !found {
		return nil, claim, herder.Errorf(http.StatusBadRequest, "Failed to find any class that implements Connector and which name matches "+
			"%.200s among the Java plug-ins. Run %s", config.String("connector.class"), installCommand(config.String("connector.class")))
	}
	config["connector.class"] = class.Class // Debezium loads the class by this property, and knows no alias.
	defaults{config: config, values: r.workers().clientValues(), group: r.group()}.addFor(class.Class)
	noteSent(config, sent)

	claim, err := r.claimFor(ctx, config)
	r.sentSecrets.Store(r.secretsOf(config, settingsOf(claim)))
	return config, claim, err
}

// nameConverters gives a configuration the Java classes of its converters. Kafka's worker ignores the settings of a
// converter that the connector does not name, whereas built-in connectors obey them.
func (r *Runtime) nameConverters(config connect.Config, installed classes) error {
	for _, name := range converters {
		if config.Has(name) || len(config.Prefixed(name+".")) == 0 {
			continue
		}
		if name == "header.converter" || r.settings.Has(name) || r.settings.Has(workerPrefix+name) {
			return errors.New("a Java connector with " + name + ".* must name its " + name + " too")
		}
		for setting, value := range r.settings.Prefixed(name + ".") {
			defaults{config: config}.add(name+"."+setting, value)
		}
		addDefaultConverter(config, name)
	}
	return r.translateConverters(config, installed)
}

func (r *Runtime) loadedClasses() (all classes) {
	for _, w := range r.workers() {
		all = append(all, w.Loaded...)
	}
	return all
}

func (r *Runtime) claimFor(ctx context.Context, config connect.Config) (store.JavaClaim, error) {
	class, _ := r.loadedClasses().find(config.String("connector.class"))
	passwords, others, err := r.askDeclarations(ctx, config)
	return store.JavaClaim{Type: class.Type, Needs: r.installedClasses().neededBy(config), Passwords: passwords, Declared: others}, err
}

// Delete removes a connector. On a follower it returns a *herder.WrongWorkerError.
func (r *Runtime) Delete(ctx context.Context, name string) error {
	if !r.names.lock(name) {
		return errConflict
	}
	defer r.names.unlock(name)

	if err := r.workers().checkAllReport(); err != nil && !r.herder.Leads() {
		return err
	}
	if err := r.write(ctx); err != nil { // Only the leader goes on.
		return err
	}
	if err := r.callOrStore(ctx, Request{Method: http.MethodDelete, Path: connectorPath(name)}, store.DeletionRecords(name)); err != nil {
		return err
	}
	_ = r.write(ctx, store.JavaClaimTombstone(name)) // After an error, a leader frees the name later.
	return nil
}

// Stop stops a connector and removes its tasks.
func (r *Runtime) Stop(ctx context.Context, name string) error {
	records := []store.Record{store.CommitRecord(name, 0), store.TargetRecord(name, store.TargetStopped)}
	return r.callOrStore(ctx, Request{Method: http.MethodPut, Path: connectorPath(name) + "/stop"}, records)
}

// callOrStore writes a request's records itself if no child carries it out. Otherwise nobody could get rid of the very
// connector that keeps the children from running. Writing them twice does no harm.
func (r *Runtime) callOrStore(ctx context.Context, request Request, records []store.Record) error {
	t, err := r.awaitTopics(ctx)
	if err != nil {
		return err
	}

	limited, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()
	_, err = r.Call(limited, request)
	if err != nil && !isRefusal(err) {
		return t.configLog.Append(ctx, records...)
	}
	r.Refresh(ctx)
	return err
}

// isRefusal reports whether a child has got a request, and has changed nothing.
func isRefusal(err error) bool {
	refused, ok := errors.AsType[*herder.Error](err)
	return ok && refused.Status < http.StatusInternalServerError
}
