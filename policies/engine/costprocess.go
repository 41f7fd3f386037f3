package engine

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
)

// errCannotStart means that this program cannot run as a child process for the cost check.
var errCannotStart = errors.New("no child process can start")

// executableAtStart is nil on Linux, which does not need it.
var executableAtStart = func() os.FileInfo {
	if runtime.GOOS == "linux" {
		return nil
	}
	_, info, _ := statExecutable() // ownExecutable reports the error.
	return info
}()

func statExecutable() (string, os.FileInfo, error) {
	path, err := os.Executable()
	if err != nil {
		return "", nil, err
	}
	info, err := os.Stat(path)
	return path, info, err
}

// ownExecutable returns a path that runs this version of the program, also after an upgrade has replaced its file.
func ownExecutable() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	path, info, err := statExecutable()
	if err != nil {
		return "", err
	}
	if !os.SameFile(info, executableAtStart) || !info.ModTime().Equal(executableAtStart.ModTime()) {
		return "", fmt.Errorf("%s has been replaced", path)
	}
	return path, nil
}

// costProcess is the parent's side of a child process for the cost check.
type costProcess struct {
	library  librarySource
	command  *exec.Cmd
	pipes    []*os.File
	requests *gob.Encoder
	reports  *gob.Decoder
}

// startCostProcess returns a child that has the shared rules. It is killed if ctx ends before it is ready.
func startCostProcess(ctx context.Context, executable func() (string, error), library librarySource) (*costProcess, error) {
	p := &costProcess{library: library}
	if err := p.start(executable); err != nil {
		p.closePipes()
		return nil, fmt.Errorf("%w: %w", errCannotStart, err)
	}
	spare := context.AfterFunc(ctx, p.kill)
	defer spare()
	var isReady bool
	if err := p.reports.Decode(&isReady); err != nil {
		ended := p.stop()
		// A program that embeds the compiler runs its earlier init functions again, and one of them can exit.
		if p.command.ProcessState != nil && p.command.ProcessState.Exited() {
			return nil, fmt.Errorf("%w: %w", errCannotStart, ended)
		}
		return nil, ended
	}
	if err := p.requests.Encode(library); err != nil {
		return nil, p.stop()
	}
	return p, nil
}

// start connects the child through pipes of their own, because an init function can write to standard output.
func (p *costProcess) start(executable func() (string, error)) error {
	path, errPath := executable()
	childReads, requests, errRequests := os.Pipe()
	reports, childWrites, errReports := os.Pipe()
	p.pipes = []*os.File{requests, reports}
	defer closeFiles(childReads, childWrites)
	if err := errors.Join(errPath, errRequests, errReports); err != nil {
		return err
	}
	p.requests = gob.NewEncoder(requests)
	p.reports = gob.NewDecoder(reports)
	p.command = exec.Command(path)
	p.command.Args = []string{"chancery-rego-check"}
	p.command.Env = []string{childVariable + "=1", "GOMAXPROCS=1"}
	p.command.ExtraFiles = []*os.File{childReads, childWrites}
	return p.command.Start()
}

// measure kills the child if ctx ends before its report.
func (p *costProcess) measure(ctx context.Context, request costRequest) (report costReport, err error) {
	spare := context.AfterFunc(ctx, p.kill)
	defer spare()
	if err := p.requests.Encode(request); err != nil {
		return report, err
	}
	err = p.reports.Decode(&report)
	return report, err
}

func (p *costProcess) kill() {
	_ = p.command.Process.Kill() // It fails only if the child has ended.
}

// stop waits for the child, which exits at the end of its requests. It returns how the child has ended.
func (p *costProcess) stop() error {
	p.closePipes()
	_ = p.command.Wait() // ProcessState has the result.
	return fmt.Errorf("the child process ended with %s", p.command.ProcessState)
}

func (p *costProcess) closePipes() { closeFiles(p.pipes...) }

func closeFiles(pipes ...*os.File) {
	for _, pipe := range pipes {
		_ = pipe.Close() // A pipe has no unwritten data, and Close accepts nil.
	}
}
