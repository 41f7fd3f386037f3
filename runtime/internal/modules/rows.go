package modules

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

type jsonObject = map[string]json.RawMessage

// rowLayout locates the rows of an item: the routes or filter chains by which it can be divided.
type rowLayout struct {
	// tables names the array of objects that hold rows; "" if the item holds them itself. rows names the array of rows.
	tables, rows string
	// A closed row consists of its fields in keep and the fields of closed. Without keep, it is left out.
	keep   []string
	closed jsonObject
}

var rowLayouts = map[string]rowLayout{
	kindVirtualHost: {rows: "routes", keep: []string{"name", "match", "origins"},
		closed: jsonObject{"own": []byte("true"), "direct": []byte(`{"status":503}`)}},
	kindListener: {rows: "chains"},
	resourceKind(ir.TypeRouteConfig): {tables: "virtualHosts", rows: "routes", keep: []string{"name", "match"},
		closed: jsonObject{"directResponse": []byte(`{"status":503}`)}},
	resourceKind(ir.TypeListener): {rows: "filterChains", keep: []string{"name", "filterChainMatch"}},
}

// rowDocument is an item that is decoded down to its rows.
type rowDocument struct {
	fields jsonObject // nil if the item is its own single table
	tables []rowTable
}

type rowTable struct {
	fields jsonObject
	rows   []json.RawMessage
}

// cutArray decodes an object and removes the named array from it.
func cutArray(text []byte, name string) (fields jsonObject, elements []json.RawMessage, err error) {
	if err = json.Unmarshal(text, &fields); err == nil && fields[name] != nil {
		err = json.Unmarshal(fields[name], &elements)
		delete(fields, name)
	}
	return fields, elements, err
}

// withArray is the inverse of cutArray.
func withArray(fields jsonObject, name string, elements []json.RawMessage) json.RawMessage {
	out := jsonObject{}
	maps.Copy(out, fields)
	if len(elements) > 0 {
		out[name] = encode(elements)
	}
	return encode(out)
}

// rowBatch divides one item of a unit by its rows.
type rowBatch struct {
	rowLayout
	item    abi.Origin
	input   rowDocument
	members []rowMember
	// shared are the other items that every part gets. A source object in owned goes only with the rows that come from it.
	shared []abi.Item
	owned  map[snapshot.Ref]abi.Item
}

type rowMember struct {
	table, index int
	origins      []ir.Origin
}

// divideRows divides a unit by the rows of one item. sources attributes rows by name if they carry no origins.
func divideRows(items []abi.Item, item abi.Origin, sources map[string]snapshot.Ref) *wasm.Batch {
	layout, divisible := rowLayouts[item.Kind]
	if !divisible {
		return nil
	}
	b := &rowBatch{rowLayout: layout, item: item, owned: map[snapshot.Ref]abi.Item{}}
	var err error
	if b.input, err = b.decode(items); err != nil {
		return nil
	}
	objects := map[snapshot.Ref]abi.Item{}
	for _, i := range items {
		objects[refOf(keyOf(i))] = i
	}
	out := &wasm.Batch{Ordered: true, Select: b.selectRows, Join: b.join, Path: b.path}
	if item.Kind == kindVirtualHost {
		out.Confined = b.confinedToRoutes
	}
	for t, table := range b.input.tables {
		var tableOrigins []ir.Origin
		_ = json.Unmarshal(table.fields["origins"], &tableOrigins) // Envoy resources have none
		for index, text := range table.rows {
			var row struct {
				Name    string      `json:"name"`
				Origins []ir.Origin `json:"origins"`
			}
			if json.Unmarshal(text, &row) != nil {
				return nil
			}
			member := wasm.Member{Object: cmp.Or(ownOrigin(row.Origins, tableOrigins), sources[row.Name]), Size: len(text)}
			if item.Kind == kindVirtualHost { // an Ingress is also the origin of its host
				member.Object = cmp.Or(row.Origins...)
			}
			for _, ref := range row.Origins {
				if o, ok := objects[ref]; ok && !slices.Contains(tableOrigins, ref) {
					b.owned[ref] = o
					member.Size += len(o.Value)
				}
			}
			b.members, out.Members = append(b.members, rowMember{t, index, row.Origins}), append(out.Members, member)
		}
	}
	for _, i := range items {
		if _, owned := b.owned[refOf(keyOf(i))]; !owned && keyOf(i) != item {
			b.shared = append(b.shared, i)
		}
	}
	return out
}

// decode finds the divided item and decodes it.
func (b *rowBatch) decode(items []abi.Item) (d rowDocument, err error) {
	at := slices.IndexFunc(items, func(i abi.Item) bool { return keyOf(i) == b.item })
	if at < 0 {
		return d, fmt.Errorf("%s %s was removed", b.item.Kind, b.item.Name)
	}
	tables := []json.RawMessage{items[at].Value}
	if b.tables != "" {
		if d.fields, tables, err = cutArray(items[at].Value, b.tables); err != nil {
			return d, err
		}
	}
	for _, text := range tables {
		fields, rows, err := cutArray(text, b.rows)
		if err != nil {
			return d, err
		}
		d.tables = append(d.tables, rowTable{fields, rows})
	}
	return d, nil
}

func (b *rowBatch) encode(d rowDocument) abi.Item {
	var tables []json.RawMessage
	for _, t := range d.tables {
		tables = append(tables, withArray(t.fields, b.rows, t.rows))
	}
	if b.tables == "" {
		return abi.Item{Kind: b.item.Kind, Name: b.item.Name, Value: tables[0]}
	}
	return abi.Item{Kind: b.item.Kind, Name: b.item.Name, Value: withArray(d.fields, b.tables, tables)}
}

// withoutRows returns a copy of the input that has no rows.
func (b *rowBatch) withoutRows() rowDocument {
	d := rowDocument{fields: b.input.fields}
	for _, t := range b.input.tables {
		d.tables = append(d.tables, rowTable{fields: t.fields})
	}
	return d
}

func (b *rowBatch) selectRows(members []int) []abi.Item {
	d, items := b.withoutRows(), slices.Clone(b.shared)
	for _, i := range members {
		m := b.members[i]
		d.tables[m.table].rows = append(d.tables[m.table].rows, b.input.tables[m.table].rows[m.index])
		for _, ref := range m.origins {
			if o, ok := b.owned[ref]; ok {
				items = append(items, o)
			}
		}
	}
	return append(distinctItems(items), b.encode(d))
}

// path shifts the row index of a JSON pointer. Members are consecutive, so only the first table of a part has an offset.
func (b *rowBatch) path(members []int, path string) string {
	first, prefix := b.members[members[0]], "/"+b.rows+"/"
	if b.tables != "" {
		prefix = fmt.Sprintf("/%s/%d%s", b.tables, first.table, prefix)
	}
	rest, inRows := strings.CutPrefix(path, prefix)
	digits, _, _ := strings.Cut(rest, "/")
	index, err := strconv.Atoi(digits)
	if !inRows || err != nil {
		return path
	}
	return prefix + strconv.Itoa(first.index+index) + rest[len(digits):]
}

// join concatenates the rows of the parts. Rows that the module adds even to an empty table appear once, at the start or at
// the end, so that an appended catch-all route does not shadow later parts.
func (b *rowBatch) join(frame []abi.Item, parts []wasm.Part) ([]abi.Item, error) {
	out := b.withoutRows()
	constant, err := b.decode(frame)
	if err != nil || len(constant.tables) != len(out.tables) {
		constant = b.withoutRows()
	}
	leading, trailing := make([][]json.RawMessage, len(out.tables)), make([][]json.RawMessage, len(out.tables))
	var others []abi.Item
	for _, p := range parts {
		if p.Closed {
			b.appendClosed(out, p.Members)
			continue
		}
		d, err := b.decode(p.Items)
		if err == nil {
			err = b.mergeFields(&out, d)
		}
		if err != nil {
			return nil, err
		}
		for t, table := range d.tables {
			before, rows, after := trimRows(table.rows, constant.tables[t].rows)
			out.tables[t].rows = append(out.tables[t].rows, rows...)
			// Only a part with rows of its own in this table shows which end the constant rows belong to.
			if len(before)+len(after) > 0 && (len(rows) > 0 || len(leading[t])+len(trailing[t]) == 0) {
				leading[t], trailing[t] = before, after
			}
		}
		others = append(others, p.Items...)
	}
	for t := range out.tables {
		out.tables[t].rows = slices.Concat(leading[t], out.tables[t].rows, trailing[t])
	}
	return distinctItems(slices.Concat([]abi.Item{b.encode(out)}, others, b.shared)), nil
}

// trimRows separates the constant rows at both ends from the rest.
func trimRows(all, constant []json.RawMessage) (before, rows, after []json.RawMessage) {
	isConstant := func(row json.RawMessage) bool {
		return slices.ContainsFunc(constant, func(c json.RawMessage) bool { return bytes.Equal(c, row) })
	}
	from, to := 0, len(all)
	for from < to && isConstant(all[to-1]) {
		to--
	}
	for from < to && isConstant(all[from]) {
		from++
	}
	return all[:from], all[from:to], all[to:]
}

func (b *rowBatch) appendClosed(d rowDocument, members []int) {
	for _, i := range members {
		m := b.members[i]
		var row jsonObject
		if b.keep == nil || json.Unmarshal(b.input.tables[m.table].rows[m.index], &row) != nil {
			continue
		}
		maps.DeleteFunc(row, func(name string, _ json.RawMessage) bool { return !slices.Contains(b.keep, name) })
		maps.Copy(row, b.closed)
		d.tables[m.table].rows = append(d.tables[m.table].rows, encode(row))
	}
}

// mergeFields applies a part's changes outside the rows to out. Parts that make such changes must agree on them.
func (b *rowBatch) mergeFields(out *rowDocument, part rowDocument) error {
	merge := func(into *jsonObject, input, changed jsonObject) bool {
		if sameFields(input, changed) || sameFields(*into, changed) {
			return true
		}
		first := sameFields(*into, input)
		*into = changed
		return first
	}
	ok := len(part.tables) == len(out.tables) && merge(&out.fields, b.input.fields, part.fields)
	for t := range out.tables {
		ok = ok && merge(&out.tables[t].fields, b.input.tables[t].fields, part.tables[t].fields)
	}
	if !ok {
		return fmt.Errorf("the parts of %s %s differ outside %s", b.item.Kind, b.item.Name, b.rows)
	}
	return nil
}

func sameFields(a, b jsonObject) bool {
	return maps.EqualFunc(a, b, func(a, b json.RawMessage) bool {
		var x, y any
		return bytes.Equal(a, b) || json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
	})
}
