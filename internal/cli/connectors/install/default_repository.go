// SPDX-License-Identifier: Apache-2.0

package install

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"time"
)

// mavenTimeout includes the download of Maven's help plug-in.
const mavenTimeout = 2 * time.Minute

// ensureRepository is called before a download, so that an installation from local files needs no repository.
func (in *Installer) ensureRepository(ctx context.Context) error {
	if in.Repository != (Repository{}) {
		return nil
	}

	address, err := repositoryOfMaven(ctx)
	if err != nil {
		return fmt.Errorf("no repository is named, and Maven could not be asked for one (%w). "+
			"Give the URL of Maven Central or of a mirror with --repository, or install Maven", err)
	}

	in.Repository, err = ParseRepository(address)
	return err
}

// repositoryOfMaven returns the first repository of the user's Maven, which is Maven Central unless its settings add one.
func repositoryOfMaven(ctx context.Context) (string, error) {
	// Maven would load the extensions of a project in its directory or above it.
	home, err := os.UserHomeDir()
	if err != nil {
		return "", err
	}

	ctx, cancel := context.WithTimeout(ctx, mavenTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "mvn", "-q", "-B", "-N", "help:evaluate", "-Dexpression=project.repositories[0].url", "-DforceStdout")
	cmd.Dir = home
	cmd.WaitDelay = time.Second
	output, err := cmd.Output()
	if err != nil {
		return "", err
	}

	// Some versions print colour codes even in batch mode.
	address := regexp.MustCompile(`(https?|file)://[!-~]+`).Find(output)
	if address == nil {
		return "", fmt.Errorf("it printed %.100q", output)
	}
	return string(address), nil
}
