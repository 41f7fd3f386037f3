package main

import (
	"fmt"
	"go/token"
	"go/types"
)

// exposedParts returns the undocumented packages whose types the documented ones expose. It removes all else from their scopes.
func exposedParts(documented []*types.Package, undocumented map[*types.Package]bool) ([]*types.Package, error) {
	exposed := typeSet{}
	for _, p := range documented {
		for _, name := range p.Scope().Names() {
			exposed.addIfExported(p.Scope().Lookup(name))
		}
	}
	var parts []*types.Package
	hasName := map[string]bool{}
	for p := range undocumented {
		exposed.reduceScope(p.Scope())
		if p.Scope().Len() == 0 {
			continue
		}
		if hasName[p.Name()] {
			return nil, fmt.Errorf("the Go API exposes types of two packages named %s, which this check cannot tell apart; rename one", p.Name())
		}
		hasName[p.Name()] = true
		parts = append(parts, p)
	}
	return parts, nil
}

// typeSet holds the named types that a program can reach through exported names.
type typeSet map[*types.TypeName]bool

// reduceScope keeps only the types of the set and their constants.
func (s typeSet) reduceScope(scope *types.Scope) {
	reduced := types.NewScope(nil, token.NoPos, token.NoPos, "")
	for _, name := range scope.Names() {
		switch object := scope.Lookup(name).(type) {
		case *types.TypeName, *types.Const:
			if named, ok := object.Type().(*types.Named); ok && s[named.Obj()] {
				reduced.Insert(object)
			}
		}
	}
	// A scope has no method to delete a name, and apidiff compares a type's members only within the package that declares it.
	*scope = *reduced
}

func (s typeSet) addIfExported(object types.Object) {
	if object.Exported() {
		s.add(object.Type())
	}
}

// add adds the named types that t consists of, and those in their exported fields and methods.
func (s typeSet) add(t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		s.addNamed(t)
	case *types.Struct:
		for field := range t.Fields() {
			// An embedded field promotes its members even if it is not exported.
			if field.Exported() || field.Embedded() {
				s.add(field.Type())
			}
		}
	case *types.Interface:
		for method := range t.Methods() {
			s.addIfExported(method)
		}
	case *types.Signature:
		s.add(t.Params())
		s.add(t.Results())
	case *types.Tuple:
		for variable := range t.Variables() {
			s.add(variable.Type())
		}
	case *types.Map:
		s.add(t.Key())
		s.add(t.Elem())
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		s.add(t.Elem())
	}
}

func (s typeSet) addNamed(t *types.Named) {
	for argument := range t.TypeArgs().Types() {
		s.add(argument)
	}
	if s[t.Obj()] {
		return
	}
	s[t.Obj()] = true
	s.add(t.Origin().Underlying())
	for method := range t.Origin().Methods() {
		s.addIfExported(method)
	}
}
