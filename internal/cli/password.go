// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"gregor/internal/base/textfile"
	"gregor/internal/cli/command"
)

// needPassword reads a password unless a previous attempt has done so. A password is never an argument,
// which other users of the machine could see.
func needPassword(c *command.Connection, user string, password *string) error {
	if *password != "" {
		return nil
	}
	text, err := readPassword(c, user)
	if err != nil {
		return err
	}
	*password = strings.TrimRight(text, "\r\n")
	if *password == "" {
		return errors.New("the password is empty")
	}
	return nil
}

// readPassword asks twice on a terminal, without an echo. Otherwise it takes the first line of standard input.
func readPassword(c *command.Connection, user string) (string, error) {
	f, ok := c.Env.In.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		line, err := bufio.NewReader(textfile.NewReader(c.Env.In)).ReadString('\n')
		if errors.Is(err, io.EOF) {
			return line, nil
		}
		return line, err
	}
	first, err := askPassword(c, f, "Password for "+user+": ")
	if err != nil {
		return "", err
	}
	second, err := askPassword(c, f, "Again: ")
	if err != nil {
		return "", err
	}
	if first != second {
		return "", errors.New("the two passwords differ")
	}
	return first, nil
}

func askPassword(c *command.Connection, f *os.File, question string) (string, error) {
	fmt.Fprint(c.Env.Err, question)
	text, err := term.ReadPassword(int(f.Fd()))
	fmt.Fprintln(c.Env.Err)
	return string(text), err
}
