package fuel

// dispatch is the head of a loop that only selects a block by the value of a local:
//
//	loop
//	  block ... block
//	    local.get L; br_table
//
// Go's compiler writes every jump as "i32.const N; local.set L; br loop". If the block for N is still open, the pass branches to
// it directly. That saves a charge and an indirect jump at run time, and most of the loop's edges in wazero's compiler.
type dispatch struct {
	local uint32
	// labels are those of the br_table, with the default last.
	labels []uint32
	blocks int
	// start is the offset of the first block.
	start int
}

// blockBytes is the size of opBlock with blockEmpty.
const blockBytes = 2

// readDispatch returns nil unless a dispatch starts at the position of r, which is a copy.
func readDispatch(r reader) *dispatch {
	d := dispatch{start: r.at}
	op := r.byte()
	for ; op == opBlock && r.byte() == blockEmpty; op = r.byte() {
		d.blocks++
	}
	if op != opLocalGet {
		return nil
	}
	if d.local = r.u32(); r.byte() != opBrTable {
		return nil
	}
	d.labels = make([]uint32, r.count("labels")+1)
	for i := range d.labels {
		d.labels[i] = r.u32()
	}
	if r.err != nil {
		return nil
	}
	return new(d)
}

// enterDirectly is called at the start of the block f. Every Go function begins with a br_table, whose selector is 0 unless a
// goroutine resumes. A conditional branch for that case saves an indirect jump in each call, and a tenth of a Go guest's time.
func (b *body) enterDirectly(f *frame) {
	atEntry := b.branches == len(b.frames) // The function has only opened blocks so far.
	if !atEntry || f.op != opBlock || b.rest() == 0 || b.data[b.at] != opLocalGet {
		return
	}
	if d := readDispatch(*b.reader); d != nil && d.labels[0] == 0 {
		b.out = append(appendU32(append(b.out, opLocalGet), d.local), opI32Eqz, opBrIf, 0)
		f.pending = b.pending + 2*weightPlain // The branch may skip a charge before the br_table.
	}
}

// forwardTarget is called after "i32.const value". If the next two instructions jump through a dispatch to a block that is still
// open, it returns the index of that block's frame, and otherwise 0.
func (b *body) forwardTarget(value uint32) int {
	if b.rest() == 0 || b.data[b.at] != opLocalSet {
		return 0
	}
	r := *b.reader
	r.byte()
	local, op, label := r.u32(), r.byte(), r.u32()
	if r.err != nil || op != opBr || int64(label) >= int64(len(b.frames)) {
		return 0
	}
	loop := len(b.frames) - 1 - int(label)
	d := b.frames[loop].dispatch
	if d == nil || d.local != local {
		return 0
	}
	selected := d.labels[min(value, uint32(len(d.labels)-1))]
	if int64(selected) >= int64(d.blocks) {
		return 0
	}
	nth := d.blocks - 1 - int(selected) // from the outermost block
	target := loop + 1 + nth
	if target >= len(b.frames) || b.frames[target].offset != d.start+nth*blockBytes {
		return 0 // the block has ended, so the jump goes backward
	}
	return target
}
