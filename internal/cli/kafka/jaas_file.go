// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/config/jaasfile"
)

// loginFromJAASFile gives a SASL client without sasl.jaas.config the entry KafkaClient of the JVM's JAAS file.
func loginFromJAASFile(p client.Properties, jvmOptions string) error {
	path := jaasfile.Path(jvmOptions)
	usesSASL := strings.HasPrefix(strings.ToUpper(p["security.protocol"]), "SASL_")
	if path == "" || !usesSASL || p["sasl.jaas.config"] != "" || p["sasl.oauthbearer.client.credentials.client.id"] != "" {
		return nil
	}

	data, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("the JAAS file of KAFKA_OPTS: %w", err)
	}
	file, err := jaasfile.Parse(data, jvmOptions)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}

	mechanism := cmp.Or(strings.ToUpper(strings.TrimSpace(p["sasl.mechanism"])), config.GSSAPI)
	if login := file.Login("KafkaClient", mechanism); login != "" {
		p["sasl.jaas.config"] = login
	}
	return nil
}
