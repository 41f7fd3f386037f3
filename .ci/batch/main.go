// Command batch runs Chancery's commands in one process, as calls of net/rpc on its standard input and output.
//
// .ci/previous-release builds it with the source of a release. The comparison of releases runs thousands of small commands, and the
// start of a process would cost three times as much as each of them.
package main

import (
	"context"
	"io"
	"log"
	"net/rpc"
	"os"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command"
)

// Commands is the service of net/rpc.
type Commands struct{}

// Result is the outcome of one command.
type Result struct {
	Code           int
	Stdout, Stderr string
}

// Run runs the command line, which lacks the program's name.
func (Commands) Run(args []string, result *Result) error {
	var stdout, stderr strings.Builder
	result.Code = command.Run(context.Background(), append([]string{"chancery"}, args...), strings.NewReader(""), &stdout, &stderr)
	result.Stdout = stdout.String()
	result.Stderr = stderr.String()
	return nil
}

func main() {
	if err := rpc.Register(Commands{}); err != nil {
		log.Fatal(err)
	}
	rpc.ServeConn(struct {
		io.Reader
		io.WriteCloser
	}{os.Stdin, os.Stdout})
}
