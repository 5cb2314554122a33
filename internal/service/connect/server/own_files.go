// SPDX-License-Identifier: Apache-2.0

package server

import (
	"os"
	"slices"

	"gregor/connect"
	"gregor/internal/config"
	"gregor/internal/config/jaasfile"
	"gregor/internal/security/userfiles"
	"gregor/internal/service"
	"gregor/internal/service/connect/java"
	"gregor/internal/service/connect/offsets"
	"gregor/internal/service/connect/task"
)

// ownFiles returns the files that connectors are kept from: those of the broker or the standalone worker, of the Java worker's
// login, and of the user. It is called for each attempt, because some of them can change while the worker runs.
func (o Options) ownFiles(env *service.Env, settings connect.Config) (state task.NodeState) {
	var logins []string
	if file := jaasfile.Path(os.Getenv("KAFKA_OPTS")); file != "" {
		logins = []string{file}
	}

	if env.Node != nil {
		state = nodeState(env)
		state.Private = append(state.Private, logins...)
	} else {
		state = sharedWithConnectors(env.Files, slices.Concat(logins, o.ConnectorFiles))
	}

	if o.Standalone {
		state.Data = append(state.Data, offsets.FilesOf(settings.String("offset.storage.file.filename"))...)
		state.Private = append(state.Private, state.Data...)
	}

	state.User.Credentials = userfiles.Find()

	login := java.LoginFiles(settings)
	state.Private = append(state.Private, login.Private...)
	state.Credentials = append(state.Credentials, login.Credentials...)
	state.ReadOnly = append(state.ReadOnly, login.Public...)
	for file, keys := range login.Secrets {
		state.Secrets[file] = append(state.Secrets[file], keys...)
	}
	return state
}

// sharedWithConnectors makes the files of a standalone worker no input or output of a connector, but reserves none of their
// keys. A connector without an owner inherits this worker's login, and stored ones commonly refer to the same secrets.
func sharedWithConnectors(files config.Files, more []string) task.NodeState {
	state := task.NodeState{
		Credentials: slices.Clone(files.Credentials), ReadOnly: slices.Clone(files.Public), Secrets: map[string][]string{},
	}
	for _, file := range slices.Concat(files.Private, more) {
		state.Secrets[file] = nil
	}
	for file := range files.Secrets {
		state.Secrets[file] = nil
	}
	return state
}
