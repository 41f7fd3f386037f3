package translators

import "github.com/chancery-gateway/chancery/translators/ir"

// Passes returns the names of the compiler's passes.
func (c *Compiler) Passes() (names []string) {
	for _, p := range c.passes {
		names = append(names, p.name)
	}
	return names
}

// AfterEachPass calls observe with the result of each pass that has a program.
func (c *Compiler) AfterEachPass(observe func(pass string, p *ir.Program)) {
	for i, p := range c.passes {
		c.passes[i].run = func(c *Compiler, x *compilation) {
			p.run(c, x)
			if x.Program != nil {
				observe(p.name, x.Program)
			} else if x.linked.Program != nil {
				observe(p.name, x.linked.Program)
			}
		}
	}
}
