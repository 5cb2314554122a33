// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"os"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// loadProperties reads a file of properties; "" reads as empty. A file that
// cannot be read ends the tool.
func loadProperties(path string) (client.Properties, error) {
	p, err := client.Load(path)
	if err != nil {
		return nil, java.Failf("%s", err)
	}
	if err := loginFromJAASFile(p, os.Getenv("KAFKA_OPTS")); err != nil {
		return nil, java.Failf("%s", err)
	}
	return p, nil
}

// connect gives an admin client of the cluster behind servers, with the client
// properties of a file, which may be "". Properties that are wrong end the tool.
func connect(e *Env, file, servers string) (*kadm.Client, *kgo.Client, error) {
	p, err := loadProperties(file)
	if err != nil {
		return nil, nil, err
	}
	p["bootstrap.servers"] = servers
	return connectWith(e, p)
}

// noAdminClient is what Java says where the properties of a client are wrong.
const noAdminClient = "Failed to create new KafkaAdminClient"

// connectWith is connect with properties that were read.
func connectWith(e *Env, p client.Properties) (*kadm.Client, *kgo.Client, error) {
	adm, cl, err := p.Admin(e.Err)
	if err != nil {
		return nil, nil, java.Failf("%s", err)
	}
	if os.Getenv(waitVariable) == "true" {
		awaitBroker(cl)
	}
	return adm, cl, nil
}
