package plan

import (
	"cmp"
	"fmt"
	"math"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// share returns a route's own part of a traffic split, or nil for nil. Its Fraction includes the parts of the routes before it.
func (d *Describer) share(cumulative *ir.Fraction) *ir.Fraction {
	if cumulative == nil {
		return nil
	}
	if d.earlierFractions == nil {
		d.earlierFractions = earlierFractions(d.program)
	}
	earlier := d.earlierFractions[cumulative]
	if earlier == nil || earlier.Denominator != cumulative.Denominator || earlier.Numerator > cumulative.Numerator {
		return cumulative
	}
	own := ir.Fraction{Numerator: cumulative.Numerator - earlier.Numerator, Denominator: cumulative.Denominator}
	// Both fractions are rounded to millionths, which would make the second of three equal parts 33.3334%.
	for total := 2.0; total <= 100 && own.Denominator == 1e6; total++ {
		exact := math.Round(float64(own.Numerator)*total/1e6) * 1e6 / total
		if math.Abs(exact-float64(own.Numerator)) < 1 {
			own.Numerator = uint32(math.Round(exact))
			break
		}
	}
	return &own
}

// earlierFractions maps the fraction of each route to that of the previous route with the same match.
func earlierFractions(program *ir.Program) map[*ir.Fraction]*ir.Fraction {
	earlier := map[*ir.Fraction]*ir.Fraction{}
	for _, config := range program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			latest := map[string]*ir.Fraction{}
			for _, r := range host.Routes {
				if r.Match.Fraction == nil && len(latest) == 0 {
					continue
				}
				match := fmt.Sprint(*wholeMatch(r))
				earlier[r.Match.Fraction] = cmp.Or(earlier[r.Match.Fraction], latest[match])
				latest[match] = r.Match.Fraction // The last route of a split has none.
			}
		}
	}
	return earlier
}
