// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/config"
	"gregor/internal/service/connect/plugindir"
)

// workerLogin is the user as which Kafka's worker and its connectors log in.
type workerLogin struct {
	user, group string
	topics      []string
}

// add can be repeated, for example with more topics. It never changes a password, since other nodes may use that.
func (l workerLogin) add(ctx context.Context, c *command.Connection, file string) error {
	if !regexp.MustCompile(`^[\w.@-]+$`).MatchString(l.user) || slices.Contains(l.topics, "") {
		return command.Usagef("--add-user needs a name of letters, digits and .@-_, and --topic cannot be empty")
	}
	if err := c.FindBrokers(); err != nil {
		return err
	}

	err := c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		if err := l.ensureUser(ctx, cl, c, file); err != nil {
			return err
		}
		err := client.CreateACLs(ctx, cl, l.acls())
		if errors.Is(err, kerr.SecurityDisabled) {
			fmt.Fprintln(c.Env.Err, "The cluster has no access control, so the user gets no ACLs and may do everything.")
			return nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return c.PrintResult(map[string]any{"user": l.user, "file": file},
		"Java connectors log in as %s (see gregor acl list %[1]s). Copy %s to the other workers", l.user, file)
}

// ensureUser saves the password before it creates the user, so that no failure leaves a user whose password is lost.
func (l workerLogin) ensureUser(ctx context.Context, cl *kgo.Client, c *command.Connection, file string) error {
	saved, err := client.Load(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_, exists, err := admin.FindUser(ctx, cl, l.user)
	if err != nil {
		return err
	}

	if len(saved) == 0 {
		if exists {
			return fmt.Errorf("there is a user %s already. Copy %s from the machine on which it was added, or choose another name", l.user, file)
		}
		if saved, err = l.properties(c); err != nil {
			return err
		}
		if err := saveLogin(file, saved); err != nil {
			return err
		}
	}

	password, isOurs := strings.CutPrefix(saved["sasl.jaas.config"], l.jaasPrefix())
	mechanism, isSCRAM := client.ScramMechanism(saved["sasl.mechanism"])
	switch {
	case !isOurs || !isSCRAM:
		return fmt.Errorf("%s has another login. Name its user, or remove the file first", file)
	case exists:
		return nil
	}
	return admin.NewUser(l.user, mechanism).SetPassword(ctx, cl, strings.TrimSuffix(password, `";`))
}

func (l workerLogin) jaasPrefix() string {
	return `org.apache.kafka.common.security.scram.ScramLoginModule required username="` + l.user + `" password="`
}

// properties has a new password. It takes the trust from the administrator's, but no key and no login.
// Each worker adds the brokers' address itself.
func (l workerLogin) properties(c *command.Connection) (client.Properties, error) {
	own, err := c.Properties()
	if err != nil {
		return nil, err
	}
	protocol := strings.ToUpper(own["security.protocol"])
	if !strings.HasPrefix(protocol, "SASL_") {
		return nil, fmt.Errorf("%s takes no password. Name a listener with SCRAM by --profile or --client-config, if the cluster needs a login", c.Brokers)
	}

	properties := client.Properties{
		"security.protocol": protocol, "sasl.mechanism": "SCRAM-SHA-512",
		"sasl.jaas.config": l.jaasPrefix() + rand.Text() + `";`,
	}
	if mechanism, ok := client.ScramMechanism(own["sasl.mechanism"]); ok {
		properties["sasl.mechanism"] = mechanism.Name
	}
	for name, value := range own {
		if strings.HasPrefix(name, "ssl.truststore.") || name == "ssl.endpoint.identification.algorithm" {
			properties[name] = value
		}
	}
	return properties, includeTruststore(properties)
}

// includeTruststore copies certificates in PEM into the properties, since the worker may not see the administrator's files.
func includeTruststore(properties client.Properties) error {
	const location = "ssl.truststore.location"
	if properties[location] == "" {
		return nil
	}
	store, err := os.ReadFile(properties[location])
	if err != nil {
		return err
	}

	certificates := regexp.MustCompile(`(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----`).FindAllString(string(store), -1)
	if len(certificates) == 0 {
		properties[location], err = filepath.Abs(properties[location])
		return err
	}
	delete(properties, location)
	delete(properties, "ssl.truststore.password")
	properties["ssl.truststore.type"] = "PEM"
	properties["ssl.truststore.certificates"] = strings.Join(certificates, "\n")
	return nil
}

func saveLogin(file string, properties client.Properties) error {
	dir := filepath.Dir(file)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	temporary, err := os.CreateTemp(dir, ".login")
	if err != nil {
		return err
	}
	defer os.Remove(temporary.Name())

	_, err = temporary.Write(config.FormatProperties(properties))
	if err = cmp.Or(errors.Join(err, temporary.Sync()), temporary.Close()); err != nil {
		return err
	}

	// With the Debian package, root installs and the user gregor reads.
	if service, err := user.Lookup("gregor"); err == nil && dir == plugindir.SystemDir && os.Geteuid() == 0 {
		id, _ := strconv.Atoi(service.Uid) // It is a number wherever there is a root.
		if err := os.Chown(temporary.Name(), id, -1); err != nil {
			return err
		}
	}
	return os.Rename(temporary.Name(), file)
}

// acls give nothing on the topics of Gregor's own workers, which hold the secrets of built-in connectors.
func (l workerLogin) acls() (acls []client.ACL) {
	allow := func(kind kmsg.ACLResourceType, names []string, operations ...kmsg.ACLOperation) {
		for _, name := range names {
			resource := client.ACLResource{Type: kind, Name: name, Pattern: kmsg.ACLResourcePatternTypeLiteral}
			if prefix, ok := strings.CutSuffix(name, "*"); ok && prefix != "" {
				resource.Name, resource.Pattern = prefix, kmsg.ACLResourcePatternTypePrefixed
			}
			for _, operation := range operations {
				acls = append(acls, client.ACL{
					ACLResource: resource, Principal: "User:" + l.user, Host: "*",
					Operation: operation, Permission: kmsg.ACLPermissionTypeAllow,
				})
			}
		}
	}

	// control-iceberg and cg-control- are the defaults of Iceberg's sink.
	group := l.group + "-java"
	allow(kmsg.ACLResourceTypeTopic, append([]string{group + "-*", "control-iceberg"}, l.topics...),
		kmsg.ACLOperationCreate, kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribeConfigs)
	allow(kmsg.ACLResourceTypeGroup, []string{group + "*", "connect-*", "cg-control-*"}, kmsg.ACLOperationRead, kmsg.ACLOperationDelete)
	allow(kmsg.ACLResourceTypeTransactionalId, []string{group + "*", "connect-cluster-" + group}, kmsg.ACLOperationWrite)

	// Debezium reads the default replication factor for its history.
	allow(kmsg.ACLResourceTypeCluster, []string{"kafka-cluster"}, kmsg.ACLOperationDescribeConfigs)

	// The prefix of the sinks' groups would include the group of Gregor's own workers.
	return append(acls, client.ACL{
		ACLResource: client.ACLResource{Type: kmsg.ACLResourceTypeGroup, Name: l.group, Pattern: kmsg.ACLResourcePatternTypeLiteral},
		Principal:   "User:" + l.user, Host: "*", Operation: kmsg.ACLOperationAll, Permission: kmsg.ACLPermissionTypeDeny,
	})
}
