// SPDX-License-Identifier: Apache-2.0

package server

import (
	"os"
	"testing"

	"gregor/connect"
	"gregor/internal/config"
	"gregor/internal/service"
	"gregor/internal/service/connect/secret"
	"gregor/internal/testing/assert"
)

const providers = "config.providers=file,dir\nconfig.providers.file.class=FileConfigProvider\n" +
	"config.providers.dir.class=DirectoryConfigProvider\n"

// writeOwnFiles fills a new working directory with the files of a worker and of the Java worker's login.
func writeOwnFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("KAFKA_OPTS", "-Xmx1g -Djava.security.auth.login.config=jaas.conf")
	for name, content := range map[string]string{
		"worker.properties": providers + "gregor.connect.java.client.config=java.properties\noffset.storage.file.filename=offsets\n" +
			"producer.ssl.keystore.location=keys\nproducer.ssl.truststore.location=trust\n" +
			"producer.ssl.key.password=${file:secrets:worker}\nproducer.ssl.keystore.password=${dir:.:password}",
		"java.properties": providers + "ssl.keystore.location=java-keys\nssl.key.password=${file:secrets:java}\n" +
			"ssl.keystore.password=${dir:.:java-password}",
		"secrets": "worker=w\njava=j\nother=o", "password": "p", "java-password": "p",
	} {
		assert.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	}
}

func ownAccess(o Options, env *service.Env) connect.Access {
	own := o.ownFiles(env, connect.Config(env.Settings))
	return connect.Access{Forbidden: own.Private, ReadOnly: own.ReadOnly, Credentials: own.Credentials, Secrets: own.Secrets}
}

func TestFilesOfAStandaloneWorker(t *testing.T) {
	writeOwnFiles(t)
	env := assert.Must(Standalone("worker.properties", nil, nil))
	access := ownAccess(Options{Standalone: true, ConnectorFiles: []string{"sink.json"}}, env)

	for _, file := range []string{
		"worker.properties", "sink.json", "offsets", "offsets.tmp", "keys", "secrets", "password",
		"jaas.conf", "java-keys", "java-password",
	} {
		if access.CheckPath(file) == nil {
			t.Errorf("%s can be a connector's input, want a refusal", file)
		}
	}
	assert.NoError(t, access.CheckWrite("output"))
	assert.NoError(t, access.CheckCredential("keys"))
	assert.NoError(t, access.CheckPath("trust"))
	assert.Equal(t, "the trust store is kept from writes", access.CheckWrite("trust") != nil, true)

	for reference, want := range map[string]bool{
		"${file:secrets:worker}": true, "${file:secrets:other}": true, "${dir:.:password}": true,
		"${file:secrets:java}": false, "${dir:.:secrets}": false, "${dir:.:java-password}": false, "${dir:.:java-keys}": false,
	} {
		_, _, err := secret.Resolve(connect.Config{"a": reference}, connect.Config(env.Settings), nil, access)
		if (err == nil) != want {
			t.Errorf("%s: %v, want allowed %v", reference, err, want)
		}
	}
}

// settingsOnly is a node with settings and no listeners.
type settingsOnly struct {
	service.Node
	settings *config.Settings
}

func (n settingsOnly) Settings() *config.Settings { return n.settings }
func (settingsOnly) Endpoints() []config.Endpoint { return nil }

func TestLoginFilesOfAWorkerInANode(t *testing.T) {
	writeOwnFiles(t)
	env := &service.Env{
		Node:     settingsOnly{settings: assert.Must(config.Load(config.Options{}))},
		Settings: service.Settings{"gregor.connect.java.client.config": "java.properties"},
	}
	access := ownAccess(Options{}, env)

	for _, file := range []string{"jaas.conf", "java-keys", "java-password", "secrets"} {
		if access.CheckPath(file) == nil || access.CheckSecret(file, "") == nil {
			t.Errorf("%s can be read, want a refusal", file)
		}
	}
	assert.NoError(t, access.CheckSecret("secrets", "other"))
}
