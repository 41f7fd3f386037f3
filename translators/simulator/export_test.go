package simulator

// Share returns the percentage of requests that go to the cluster, over all outcomes.
func (t *Trace) Share(cluster string) float64 {
	sum := 0.0
	for i := range t.Outcomes {
		for _, c := range t.Outcomes[i].Clusters {
			if c.Name == cluster {
				sum += c.Share
			}
		}
	}
	return sum
}
