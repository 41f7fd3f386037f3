package settings

func init() {
	register(onByDefault("audit-record",
		"In a cluster, write admissions, changes, routes and rules to standard error as lines of JSON, whatever the log's level and format.",
		func(s *Settings) *bool { return &s.AuditRecord }))
}
