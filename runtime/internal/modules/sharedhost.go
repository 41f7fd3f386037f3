package modules

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// confinedToRoutes implements wasm.Batch.Confined for a virtual host.
func (b *rowBatch) confinedToRoutes(members []int, result []abi.Item) error {
	d, err := b.decode(result)
	if err != nil {
		return err
	}
	input, output := b.input.tables[0], d.tables[0]
	if !sameFields(input.fields, output.fields) {
		return errors.New("the translator changes a field of the whole virtual host")
	}
	inputRoutes := make([]ir.Route, len(members))
	for i, member := range members {
		if err := json.Unmarshal(input.rows[b.members[member].index], &inputRoutes[i]); err != nil {
			return err
		}
	}
	for _, text := range output.rows {
		var route ir.Route
		if err := json.Unmarshal(text, &route); err != nil {
			return err
		}
		if !slices.ContainsFunc(inputRoutes, func(r ir.Route) bool { return r.Match.Covers(&route.Match) }) {
			return fmt.Errorf("the translator's route %q matches more requests than the routes that it was given", route.Name)
		}
	}
	return nil
}
