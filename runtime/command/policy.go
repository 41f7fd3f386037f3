package command

import (
	"github.com/spf13/cobra"
)

func (a *app) policyCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "policy",
		Short: "Test, audit, explain and compare Rego policies",
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
		Args:  noCommand,
	}
	c.SuggestionsMinimumDistance = 2
	c.AddCommand(a.policyPushCommand(), a.withPreviewFlags(a.policyAuditCommand()))
	c.AddCommand(a.policyTestCommand(), a.withPreviewFlags(a.policyCheckCommand()), a.policyBenchCommand(), a.withPreviewFlags(a.policyDiffCommand()), a.withPreviewFlags(a.policyExplainCommand()),
		a.policySchemaCommand(), a.policyExportCommand(), a.policyDocsCommand(), a.policyCRDsCommand(), a.policySignCommand(), a.policyRollbackCommand())
	return c
}
