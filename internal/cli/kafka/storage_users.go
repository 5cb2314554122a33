// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"encoding/base64"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// foundingUsers reads the values of --add-scram: MECHANISM=[name=…,password=…,iterations=…], or salt
// and saltedpassword, in base64, in the place of the password.
func foundingUsers(args []string) (out []meta.ScramRecord, err error) {
	for _, arg := range args {
		name, rest, ok := strings.Cut(strings.TrimSpace(arg), "=")
		mechanism, known := client.ScramMechanism(name)
		switch {
		case !ok: // Differs from Kafka: no message repeats the argument, which may have a password.
			return nil, java.Failf("Failed to find equals sign in SCRAM argument")
		case !known:
			return nil, java.Failf("The add-scram mechanism %s is not supported.", name)
		case !strings.HasPrefix(rest, "["):
			return nil, java.Failf("Expected configuration string to start with [")
		case len(rest) < 2 || !strings.HasSuffix(rest, "]"):
			return nil, java.Failf("Expected configuration string to end with ]")
		}
		user, err := foundingUser(mechanism, rest[1:len(rest)-1])
		if err != nil {
			return nil, err
		}
		out = append(out, user)
	}
	return out, nil
}

func foundingUser(m client.Mechanism, text string) (r meta.ScramRecord, err error) {
	parts := map[string]string{}
	for _, part := range strings.Split(text, ",") {
		key, value, ok := strings.Cut(part, "=")
		if !ok {
			return r, java.Failf("No equals sign found in a SCRAM component")
		}
		if len(value) >= 2 && strings.HasPrefix(value, `"`) && strings.HasSuffix(value, `"`) {
			value = value[1 : len(value)-1]
		}
		parts[key] = value
	}
	take := func(key string) (value string, ok bool) {
		value, ok = parts[key]
		delete(parts, key)
		return value, ok
	}

	r.Mechanism, r.Iterations = m.Code, client.MinScramIterations
	var named bool
	r.Name, named = take("name")
	if !named {
		return r, java.Failf("You must supply 'name' to add-scram")
	}
	if r.Name == "" {
		return r, java.Failf("The name of a SCRAM user must not be empty")
	}

	salt := client.NewSalt()
	text, salted := take("salt")
	if salted {
		if salt, err = base64.StdEncoding.DecodeString(text); err != nil {
			return r, java.Failf("Failed to decode given salt")
		}
	}
	if text, ok := take("iterations"); ok {
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			return r, java.Failf("Failed to parse iterations count: %s", text)
		}
		r.Iterations = int32(n)
	}

	password, hasPassword := take("password")
	text, hasKey := take("saltedpassword")
	switch {
	case len(parts) > 0:
		return r, java.Failf("Unknown SCRAM configurations: %s", strings.Join(slices.Sorted(maps.Keys(parts)), ", "))
	case !hasPassword && !hasKey:
		return r, java.Failf("You must supply one of 'password' or 'saltedpassword' to add-scram")
	case !hasPassword && !salted:
		return r, java.Failf("You must supply 'salt' with 'saltedpassword' to add-scram")
	case r.Iterations < client.MinScramIterations:
		return r, java.Failf("The 'iterations' value must be >= %d for add-scram using %s", client.MinScramIterations, m.Name)
	case r.Iterations > client.MaxScramIterations:
		return r, java.Failf("The 'iterations' value must be <= %d for add-scram using %s", client.MaxScramIterations, m.Name)
	}

	var key []byte
	if hasPassword {
		key, err = m.SaltedPassword(password, salt, r.Iterations)
	} else {
		key, err = base64.StdEncoding.DecodeString(text)
	}
	if err != nil || len(key) == 0 {
		return r, java.Failf("Failed to decode given saltedPassword")
	}
	r.Scram = plan.NewScram(m.Hash, salt, key, r.Iterations)
	return r, nil
}
