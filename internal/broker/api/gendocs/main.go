// SPDX-License-Identifier: Apache-2.0

// Command gendocs prints the reference page of APIs into a file.
package main

import (
	"fmt"
	"os"

	"gregor/internal/broker/api"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: gendocs FILE")
		os.Exit(2)
	}
	page, err := api.Reference()
	if err == nil {
		err = os.WriteFile(os.Args[1], []byte(page), 0o644)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "gendocs:", err)
		os.Exit(1)
	}
}
