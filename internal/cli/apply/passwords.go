// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"gregor/internal/base/textfile"
	"gregor/internal/cli/apply/manifest"
)

const maxPasswordBytes = 4096

// readPasswords returns the passwords by principal. Relative paths begin at the directory of the file that has them.
func readPasswords(file manifest.File) (map[string]string, error) {
	passwords := map[string]string{}
	var problems manifest.Problems
	for _, user := range file.Principals {
		path := user.PasswordFile
		if path == "" || user.Absent {
			continue
		}
		if !filepath.IsAbs(path) {
			source, _ := file.Sources.Locate(user.PasswordLine)
			path = filepath.Join(filepath.Dir(source), path)
		}

		password, err := readPassword(path)
		if err != nil {
			problems.Addf(user.PasswordLine, "passwordFile: %w", err)
		}
		passwords[user.Name] = password
	}
	return passwords, problems.Err()
}

func readPassword(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()

	data, err := io.ReadAll(io.LimitReader(f, maxPasswordBytes+1))
	if err != nil {
		return "", err
	}
	if len(data) > maxPasswordBytes {
		return "", fmt.Errorf("it is longer than %d bytes", maxPasswordBytes)
	}

	data, err = textfile.Decode(data)
	password := strings.TrimRight(string(data), "\r\n")
	switch {
	case err != nil:
		return "", err
	case password == "":
		return "", errors.New("it is empty")
	case strings.ContainsAny(password, "\r\n\x00") || !utf8.ValidString(password):
		return "", errors.New("expected one line of text in UTF-8 or UTF-16")
	}
	return password, nil
}
