package gitops

import "github.com/chancery-gateway/chancery/snapshot"

var (
	codeNotFollowed = snapshot.Notice.Code("CH-FILE-401", "Deployed objects were not checked",
		"--follow cannot render a source, such as a chart without helm, another repository, Jsonnet, a plugin or an unsupported generator.",
		"Take the step in the diagnostic's help, or accept the gap with --allow-unchecked.")
	codeInvalid = snapshot.Notice.Code("CH-FILE-402", "A source cannot be deployed",
		"A Kustomization, Application or release is invalid, its path is missing or leaves the repository, or it is part of a cycle.",
		"Fix the reported object or its files.")
	codeEmptyVariable = snapshot.Notice.Code("CH-FILE-403", "A Flux variable has no value",
		"Neither postBuild.substitute nor an object of postBuild.substituteFrom defines the variable, or that object is missing.",
		"Define the variable, escape it as $${NAME}, or pass --var if the cluster supplies it in another way.")
)
