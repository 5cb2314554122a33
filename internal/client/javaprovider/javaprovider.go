// SPDX-License-Identifier: Apache-2.0

// Package javaprovider reads what the well-known config providers for Kubernetes and AWS read in Java. It uses the machine's
// own rights, so it is only for a file of the operator.
package javaprovider

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"gregor/internal/config"
)

// PodAccount is where a pod has the files of its service account.
const PodAccount = "/var/run/secrets/kubernetes.io/serviceaccount"

// Stores says how the stores are reached.
type Stores struct {
	AWS     *http.Client // It sends the requests for keys too.
	Account string       // This is the directory of the service account.
}

// request is a reference with the parameters of its provider.
type request struct {
	config.Reference
	properties map[string]string
}

func (r request) param(name string) string {
	return strings.TrimSpace(r.properties["config.providers."+r.Provider+".param."+name])
}

// Fetch reads the values of all references to such providers, and returns the properties with a config.FetchedProvider for
// each. The references stay, so that no secret is stored with a connector.
func (s Stores) Fetch(ctx context.Context, properties map[string]string) (map[string]string, error) {
	readers := map[string]func(context.Context, request) (string, error){
		"io.strimzi.kafka.KubernetesSecretConfigProvider":                   s.kubernetesSecret,
		"io.strimzi.kafka.KubernetesConfigMapConfigProvider":                s.configMap,
		"com.amazonaws.kafka.config.providers.SecretsManagerConfigProvider": s.awsSecret,
		"com.amazonaws.kafka.config.providers.SsmParamStoreConfigProvider":  s.awsParameter,
	}
	listed := config.SplitList(properties["config.providers"])

	fetched := maps.Clone(properties)
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		for _, r := range config.References(properties[name]) {
			class := "config.providers." + r.Provider + ".class"
			read := readers[strings.TrimSpace(properties[class])]
			if read == nil || !slices.Contains(listed, r.Provider) || fetched[r.FetchedValue()] != "" {
				continue
			}

			value, err := read(ctx, request{r, properties})
			if err != nil {
				return nil, fmt.Errorf("%s: the config provider %s cannot read %s:%s: %w", name, r.Provider, r.Path, r.Key, err)
			}
			fetched[class], fetched[r.FetchedValue()] = config.FetchedProvider, value
		}
	}
	return fetched, nil
}

// maxAnswer is above the size of the largest object of either store.
const maxAnswer = 4 << 20

func askJSON[T any](web *http.Client, r *http.Request) (answer T, err error) {
	resp, err := web.Do(r)
	if err != nil {
		return answer, err
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil {
		return answer, err
	}
	if resp.StatusCode != http.StatusOK {
		return answer, fmt.Errorf("%s answers %s: %.400q", r.URL.Host, resp.Status, body)
	}
	err = json.Unmarshal(body, &answer)
	return answer, err
}
