package simulator

import "github.com/chancery-gateway/chancery/translators/ir"

// Envoy draws one random number per request. It compares the number's remainder with the fraction of each route in turn,
// and uses the same number to select a weighted cluster (Envoy source: RouteEntryImplBase, pickWeightedCluster). Shares
// therefore depend on each other: after a route with 30 %, a route with 50 % gets 20 % of all requests. With the
// denominators 100 and 1,000,000, only the number modulo 1,000,000 matters. drawSet stores these values as 100 residue
// classes (modulo 100) of 10,000 numbers each.

const (
	classes    = 100
	classSize  = 10_000
	totalDraws = classes * classSize
)

// span is a half-open range of the numbers of one class.
type span struct{ from, to uint32 }

// drawSet is a set of random numbers modulo 1,000,000: one span per class.
type drawSet [classes]span

// allDraws returns the set of all numbers.
func allDraws() drawSet {
	var d drawSet
	for i := range d {
		d[i] = span{0, classSize}
	}
	return d
}

// size returns how many of 1,000,000 numbers are in the set.
func (d *drawSet) size() uint32 {
	n := uint32(0)
	for _, s := range d {
		n += s.to - s.from
	}
	return n
}

// take removes and returns the numbers that the fraction selects. A nil fraction selects all of them.
func (d *drawSet) take(f *ir.Fraction) drawSet {
	var out drawSet
	for class := range d {
		s := &d[class]
		end := s.to
		if f != nil {
			end = min(max(selectedInClass(*f, uint32(class)), s.from), s.to)
		}
		out[class] = span{s.from, end}
		s.from = end
	}
	return out
}

// selectedInClass returns how many numbers of the class the fraction selects, starting at the lowest.
func selectedInClass(f ir.Fraction, class uint32) uint32 {
	if f.Denominator == classes {
		if class < f.Numerator {
			return classSize
		}
		return 0
	}
	if f.Denominator == 0 {
		return 0
	}
	n := min(uint64(f.Numerator)*totalDraws/uint64(f.Denominator), totalDraws)
	if n <= uint64(class) {
		return 0
	}
	return uint32((n - uint64(class) + classes - 1) / classes)
}

// percent returns the size of the set as a percentage of all requests.
func (d *drawSet) percent() float64 { return float64(d.size()) * 100 / totalDraws }

// split divides the set by the weights, and returns each part as a percentage of all requests.
func (d *drawSet) split(weights []uint32) []float64 {
	shares := make([]float64, len(weights))
	if len(weights) == 1 {
		shares[0] = d.percent()
		return shares
	}
	total := uint64(0)
	for _, w := range weights {
		total += uint64(w)
	}
	if total == 0 {
		return shares
	}
	// The set determines the random number only modulo g. The remainders modulo total that agree with it are equally
	// likely.
	g := gcd(total, totalDraws)
	count := make([]uint64, g)
	if d.size() == totalDraws {
		g, count = 1, []uint64{totalDraws}
	} else {
		for class, s := range d {
			for q := s.from; q < s.to; q++ {
				count[(uint64(q)*classes+uint64(class))%g]++
			}
		}
	}
	at := uint64(0)
	for i, w := range weights {
		next := at + uint64(w)
		sum := 0.0
		for k, c := range count {
			sum += float64(c) * float64(countCongruent(next, uint64(k), g)-countCongruent(at, uint64(k), g))
		}
		shares[i] = sum / float64(total/g) * 100 / totalDraws
		at = next
	}
	return shares
}

// countCongruent counts the numbers less than x that equal k modulo g.
func countCongruent(x, k, g uint64) uint64 {
	if x <= k {
		return 0
	}
	return (x-k-1)/g + 1
}

func gcd(a, b uint64) uint64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
