// Command api fails if the Go API of the working tree is incompatible with that of a commit.
//
//	api COMMIT
//
// The API consists of the documented packages, and of the types of other packages that they expose.
package main

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: api COMMIT")
	}
	if err := checkRelease(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func checkRelease(commit string) error {
	l := newLoader()
	current, err := l.load(".")
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "chancery-"+commit)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	extract := exec.Command("bash", "-o", "pipefail", "-c", `git archive "$0" | tar -x -C "$1"`, commit, dir)
	if output, err := extract.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot read commit %s; in a shallow clone, run git fetch --unshallow\n%s", commit, output)
	}
	released, err := l.load(dir)
	if err != nil {
		return err
	}
	if changes := incompatibleChanges(released, current); len(changes) > 0 {
		return fmt.Errorf("incompatible changes to the Go API since %s:\n%s", commit, strings.Join(changes, "\n"))
	}
	fmt.Printf("The Go API is compatible with %s.\n", commit)
	return nil
}

func incompatibleChanges(released, current *apidiff.Module) []string {
	var messages []string
	for _, change := range apidiff.ModuleChanges(released, current).Changes {
		if !change.Compatible {
			messages = append(messages, change.Message)
		}
	}
	slices.Sort(messages)
	return messages
}
