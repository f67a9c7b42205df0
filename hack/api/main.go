// Command api writes a Go program that uses everything that released packages export. If
// the program compiles with the packages of today, so does every program that was written for
// the release. When it is run, it checks that the fields have their names in JSON.
//
//	api PACKAGE...
//
// The working directory has the source of the release.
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
	u := &uses{imports: map[string]bool{"reflect": true, "strings": true}}
	for _, path := range os.Args[1:] {
		pkg, err := released.ImportFrom(path, ".", 0)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		for _, name := range pkg.Scope().Names() {
			if o := pkg.Scope().Lookup(name); o.Exported() {
				u.useObject(o)
			}
		}
	}
	fmt.Println("package main\n\nimport (")
	for path := range u.imports {
		fmt.Printf("\t%s %q\n", importName(path), path)
	}
	fmt.Printf(")\n%s\n%s", helpers, u.text.String())
}

// importName returns a name for a package that no other package has. Two of them are called ssh.
func importName(path string) string {
	return strings.NewReplacer("/", "_", ".", "_", "-", "_").Replace(path)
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

// uses collects the uses of packages.
type uses struct {
	imports map[string]bool
	text    strings.Builder
}

func (u *uses) line(format string, args ...any) { fmt.Fprintf(&u.text, format+"\n", args...) }

// typeText writes a type as another package does. That cannot name an unexported type.
func (u *uses) typeText(t types.Type) string {
	if named, ok := t.(*types.Named); ok && named.Obj().Pkg() != nil && !named.Obj().Exported() {
		t = t.Underlying()
	}
	return types.TypeString(t, u.usePackage)
}

// usePackage imports a package, and returns its name in the program.
func (u *uses) usePackage(p *types.Package) string {
	u.imports[p.Path()] = true
	return importName(p.Path())
}

func (u *uses) useObject(o types.Object) {
	name := u.usePackage(o.Pkg()) + "." + o.Name()
	switch o := o.(type) {
	case *types.Const: // the map has a key twice, and does not compile, unless the value is the same
		u.line("var _ %s = %s", u.typeText(types.Default(o.Type())), name)
		u.line("var _ = map[bool]int{false: 0, %s == %s: 1}", name, o.Val().ExactString())
	case *types.Var:
		u.line("var _ %s = %s", u.typeText(o.Type()), name)
	case *types.Func:
		u.useFunction(name, o.Signature())
	case *types.TypeName:
		u.useType(name, o.Type())
	}
}

// useFunction uses a function as a value. A generic one is used with its type parameters.
func (u *uses) useFunction(name string, sig *types.Signature) {
	if sig.TypeParams().Len() == 0 {
		u.line("var _ %s = %s", u.typeText(sig), name)
		return
	}
	var params []string
	for p := range sig.TypeParams().TypeParams() {
		params = append(params, p.Obj().Name()+" "+u.typeText(p.Constraint()))
	}
	plain := types.NewSignatureType(nil, nil, nil, sig.Params(), sig.Results(), sig.Variadic())
	u.line("func _[%s]() { var _ %s = %s }", strings.Join(params, ", "), u.typeText(plain), name)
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
