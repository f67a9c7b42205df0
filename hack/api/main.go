// Command api writes a Go file that uses everything that a released package exports. If
// the file compiles with the package of today, so does every program that was written for
// the release. When the file is run, it checks that the fields have their names in JSON.
//
//	api DIR PACKAGE
//
// DIR has the source of the release.
package main

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"os"
	"reflect"
	"slices"
	"strings"
)

func main() {
	released := importer.ForCompiler(token.NewFileSet(), "source", nil).(types.ImporterFrom)
	pkg, err := released.ImportFrom(os.Args[2], os.Args[1], 0)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	u := &uses{pkg: pkg, imports: map[string]bool{pkg.Path(): true, "reflect": true, "strings": true}}
	for _, name := range pkg.Scope().Names() {
		if o := pkg.Scope().Lookup(name); o.Exported() {
			u.useObject(o)
		}
	}
	fmt.Println("package main\n\nimport (")
	for path := range u.imports {
		fmt.Printf("\t%q\n", path)
	}
	fmt.Printf(")\n%s\n%s", helpers, u.text.String())
}

const helpers = `
func main() {}

func hasJSONName[T any](field, name string) bool {
	f, _ := reflect.TypeFor[T]().FieldByName(field)
	if now, _, _ := strings.Cut(f.Tag.Get("json"), ","); now != name {
		panic(reflect.TypeFor[T]().String() + "." + field + " is no longer " + name + " in JSON")
	}
	return true
}
`

// uses collects the uses of a package.
type uses struct {
	pkg     *types.Package
	imports map[string]bool
	text    strings.Builder
}

func (u *uses) line(format string, args ...any) { fmt.Fprintf(&u.text, format+"\n", args...) }

// typeText writes a type as another package does.
func (u *uses) typeText(t types.Type) string {
	return types.TypeString(t, func(p *types.Package) string {
		u.imports[p.Path()] = true
		return p.Name()
	})
}

func (u *uses) useObject(o types.Object) {
	name := u.pkg.Name() + "." + o.Name()
	switch o := o.(type) {
	case *types.Const: // the map has a key twice, and does not compile, unless the value is the same
		u.line("var _ %s = %s", u.typeText(types.Default(o.Type())), name)
		u.line("var _ = map[bool]int{false: 0, %s == %s: 1}", name, o.Val().ExactString())
	case *types.Var:
		u.line("var _ %s = %s", u.typeText(o.Type()), name)
	case *types.Func:
		u.line("var _ %s = %s", u.typeText(o.Type()), name)
	case *types.TypeName:
		u.useType(name, o.Type())
	}
}

func (u *uses) useType(name string, t types.Type) {
	switch under := t.Underlying().(type) {
	case *types.Interface: // others may call its methods, and implement them
		u.line("var _ = []%s{%s(nil)}", u.typeText(under), name)
		u.line("var _ = []%s{%s(nil)}", name, u.typeText(under))
		return
	case *types.Struct:
		for i := range under.NumFields() {
			f := under.Field(i)
			if key, _, _ := strings.Cut(reflect.StructTag(under.Tag(i)).Get("json"), ","); key != "" {
				u.line("var _ = hasJSONName[%s](%q, %q)", name, f.Name(), key)
			}
			if f.Exported() {
				u.line("func _(v %s) { _ = %s{%s: v} }", u.typeText(f.Type()), name, f.Name())
				u.line("func _(v %s) %s { return v.%s }", name, u.typeText(f.Type()), f.Name())
			}
		}
	default:
		u.line("func _(v %s) %s { return %s(v) }", u.typeText(under), name, name)
	}
	if types.Comparable(t) {
		u.line("var _ map[%s]int", name)
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if m.Obj().Exported() {
			u.useMethod(name, t, m.Obj().(*types.Func))
		}
	}
}

// useMethod calls a method. It does not use it as a value, so a parameter may become an
// interface that the former type implements.
func (u *uses) useMethod(name string, t types.Type, m *types.Func) {
	if types.NewMethodSet(t).Lookup(m.Pkg(), m.Name()) == nil {
		name = "*" + name
	}
	sig := m.Signature()
	params, args := []string{"v " + name}, []string{}
	for i := range sig.Params().Len() {
		arg := fmt.Sprint("a", i)
		params = append(params, arg+" "+u.typeText(sig.Params().At(i).Type()))
		if sig.Variadic() && i == sig.Params().Len()-1 {
			arg += "..."
		}
		args = append(args, arg)
	}
	results := []string{}
	for r := range sig.Results().Variables() {
		results = append(results, u.typeText(r.Type()))
	}
	call := fmt.Sprintf("v.%s(%s)", m.Name(), strings.Join(args, ", "))
	if len(results) > 0 {
		call = "return " + call
	}
	u.line("func _(%s) (%s) { %s }", strings.Join(params, ", "), strings.Join(slices.Clip(results), ", "), call)
}
