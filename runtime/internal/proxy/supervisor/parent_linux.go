package supervisor

import "syscall"

// exitWithParent makes the kernel kill the child when the thread that started it exits.
func exitWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGKILL }
