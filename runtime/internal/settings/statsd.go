package settings

import "time"

func init() {
	register(
		flag("statsd", "Send Envoy's statistics to --statsd-host over UDP.", func(s *Settings) *bool { return &s.Statsd }, Variable{Name: "STATSD_ENABLED"}),
		flag("dogstatsd", "Use the DogStatsD format, which supports tags.", func(s *Settings) *bool { return &s.DogStatsd }, Variable{Name: "DOGSTATSD"}),
		host("statsd-host", "statsd-sink", "IP address or hostname of the StatsD sink. A hostname is resolved at startup and every 30 seconds.", func(s *Settings) *string { return &s.StatsdHost }, "STATSD_HOST"),
		number("statsd-port", "8125", "UDP `port` of the StatsD sink.", 1, 65535, func(s *Settings) *int { return &s.StatsdPort }, Variable{Name: "STATSD_PORT"}),
		duration("statsd-flush-interval", "1s", "Interval between flushes to the StatsD sink.", time.Millisecond, 299*time.Second, func(s *Settings) *time.Duration { return &s.StatsdInterval }, Variable{"STATSD_FLUSH_INTERVAL", seconds}),
		text("statsd-entity-id", "", "Value of the DogStatsD tag dd.internal.entity_id.", func(s *Settings) *string { return &s.StatsdEntityID }, "DD_ENTITY_ID"),
	)
}
