// Command bench measures Chancery against the limits of its parts. With packages as arguments, it runs all of their Go benchmarks
// instead. It writes its tables to out/bench.txt and the numbers to out/bench.json. It then fails if a benchmark has failed, or if a
// target was missed twice.
package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
)

var (
	binary      = flag.String("chancery", "bin/chancery", "binary to measure")
	previous    = flag.String("previous", "", "binary of the previous release")
	archive     = flag.String("archive", "", "archive that make dist writes for this platform")
	input       = flag.String("input", "", "manifest with 10,000 Mappings (default: generated)")
	largeInput  = flag.String("large-input", "", "manifest with 100,000 Mappings (default: generated)")
	envoy       = flag.String("envoy", "envoy", "Envoy binary that serves the shapes")
	onlyShapes  = flag.Bool("shapes", false, "measure only the shapes")
	onlyWaits   = flag.Bool("waits", false, "measure only the commands that users wait for")
	onlyReviews = flag.Bool("reviews", false, "measure only review and diff, and compare with the previous release")
	onlyFleet   = flag.Bool("fleet", false, "measure only the cost of a fleet")
	fleetEdits  = flag.Int("edits", 30, "edits, one each second, in each measurement of the fleet")
	modules     = flag.String("modules", "bin/modules", "directory that make modules writes")
	runs        = flag.Int("runs", 5, "runs of each command")

	sizing        = flag.Bool("sizing", false, "print only the memory of a pod for each shape")
	sizedHosts    = flag.String("hosts", "2000", "numbers of hosts for -sizing")
	matchedShapes = flag.String("match", ".", "regular expression that selects the shapes for -sizing and -fleet")
)

// results holds measurements by benchmark name and unit.
type results struct {
	numbers map[string]map[string]float64
	order   []string
	failed  bool
}

func main() {
	flag.Parse()
	if *sizing {
		printSizing()
		return
	}
	r := &results{numbers: map[string]map[string]float64{}}
	targets := r.measureParts(selectedParts())
	var text strings.Builder
	print(&text, r.order, r.numbers)
	r.printTargets(&text, targets)
	fmt.Print(text.String())
	check(os.MkdirAll("out", 0o755))
	check(os.WriteFile("out/bench.txt", []byte(text.String()), 0o644))
	check(os.WriteFile("out/bench.json", must(json.MarshalIndent(r.numbers, "", "  ")), 0o644))
	if r.failed || r.missesAny(targets) {
		os.Exit(1)
	}
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// add records measurements. Of repeated ones it keeps the lowest, which has the least noise.
func (r *results) add(name string, values map[string]float64) {
	if r.numbers[name] == nil {
		r.order = append(r.order, name)
		log.Println("measured", name)
	}
	for unit, earlier := range r.numbers[name] {
		values[unit] = min(values[unit], earlier)
	}
	r.numbers[name] = values
}

var cores = regexp.MustCompile(`-\d+$`)

func (r *results) goTest(args ...string) {
	cmd := exec.Command(cmp.Or(os.Getenv("GO"), "go"), append([]string{"test", "-run", "^$", "-timeout", "60m"}, args...)...)
	output, err := cmd.CombinedOutput()
	if err != nil {
		r.failed = true
		log.Printf("%s: %v\n%s", cmd, err, output)
	}
	seen := map[string]bool{}
	for line := range strings.Lines(string(output)) {
		f := strings.Fields(line)
		if !strings.HasPrefix(line, "Benchmark") || len(f) < 4 {
			continue
		}
		values := map[string]float64{}
		for i := 2; i+1 < len(f); i += 2 {
			if v, err := strconv.ParseFloat(f[i], 64); err == nil {
				values[f[i+1]] = v
			}
		}
		name := cores.ReplaceAllString(f[0], "")
		for seen[name] { // the same name in another package
			name += "'"
		}
		seen[name] = true
		r.add(name, values)
	}
}

// print writes one table for each benchmark function: its cases are the rows, what was measured are the columns.
func print(out io.Writer, order []string, numbers map[string]map[string]float64) {
	for len(order) > 0 {
		head, _, _ := strings.Cut(order[0], "/")
		n := 1
		for n < len(order) && (order[n] == head || strings.HasPrefix(order[n], head+"/")) {
			n++
		}
		var units []string
		for _, name := range order[:n] {
			for u := range numbers[name] {
				if !slices.Contains(units, u) {
					units = append(units, u)
				}
			}
		}
		slices.Sort(units)
		w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
		fmt.Fprintf(w, "\n%s\t%s\t\n", strings.TrimPrefix(head, "Benchmark"), strings.Join(units, "\t"))
		for _, name := range order[:n] {
			fmt.Fprintf(w, "%s\t", strings.TrimPrefix(strings.TrimPrefix(name, head), "/"))
			for _, u := range units {
				if v, measured := numbers[name][u]; measured {
					fmt.Fprint(w, strconv.FormatFloat(v, 'f', digits(v), 64))
				}
				fmt.Fprint(w, "\t")
			}
			fmt.Fprintln(w)
		}
		w.Flush()
		order = order[n:]
	}
}

// digits are those behind the point that say something.
func digits(v float64) int {
	switch {
	case v >= 100:
		return 0
	case v >= 1:
		return 1
	}
	return 3
}
