// Command api writes a Go program that uses everything that released packages export. If
// the program compiles with the packages of today, so does every program that was written for
// the release. When it is run, it checks that the fields have their names in JSON.
//
//	api PACKAGE...
//
// The working directory has the source of the release.
package main

import (
	"cmp"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

func main() {
	released := importer.ForCompiler(token.NewFileSet(), "source", nil).(types.ImporterFrom)
	u := &uses{imports: map[string]bool{"reflect": true, "strings": true}, aliases: map[string]string{}}
	var objects []types.Object
	for _, path := range os.Args[1:] {
		pkg, err := released.ImportFrom(path, ".", 0)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		for _, name := range pkg.Scope().Names() {
			if o := pkg.Scope().Lookup(name); o.Exported() {
				objects = append(objects, o)
				u.noteAlias(o)
			}
		}
	}
	for _, o := range objects {
		u.useObject(o)
	}
	fmt.Println("package main\n\nimport (")
	for path := range u.imports {
		if strings.Contains(helpers+u.text.String(), importName(path)+".") {
			fmt.Printf("\t%s %q\n", importName(path), path)
		}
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
	aliases map[string]string // the public names of internal types
	text    strings.Builder
}

func (u *uses) line(format string, args ...any) { fmt.Fprintf(&u.text, format+"\n", args...) }

// typeText writes a type as another package does. That cannot name an unexported type.
func (u *uses) typeText(t types.Type) string {
	if named, ok := t.(*types.Named); ok && named.Obj().Pkg() != nil && !named.Obj().Exported() {
		t = t.Underlying()
	}
	return internalType.ReplaceAllStringFunc(types.TypeString(t, u.usePackage), func(name string) string {
		return cmp.Or(u.aliases[name], name)
	})
}

// internalType matches a type of an internal package. Another program can name it only by an alias.
var internalType = regexp.MustCompile(`\bclusterctl\w*_internal_\w+\.\w+`)

func (u *uses) noteAlias(o types.Object) {
	if alias, ok := o.Type().(*types.Alias); ok && alias.Obj() == o {
		u.aliases[types.TypeString(types.Unalias(alias), u.usePackage)] = u.usePackage(o.Pkg()) + "." + o.Name()
	}
}

func (u *uses) canName(t types.Type) bool { return !internalType.MatchString(u.typeText(t)) }

// useValue uses all that can be reached from an expression, also if its type cannot be named. v in it has the type owner.
func (u *uses) useValue(owner, expression string, t types.Type) {
	if u.canName(t) {
		u.line("func _(v %s) %s { return %s }", owner, u.typeText(t), expression)
		return
	}
	u.line("func _(v %s) { _ = %s }", owner, expression)
	for m := range types.NewMethodSet(t).Methods() {
		if m.Obj().Exported() {
			u.line("func _(v %s) { _ = %s.%s }", owner, expression, m.Obj().Name())
		}
	}
	switch under := t.Underlying().(type) {
	case *types.Pointer:
		u.useValue(owner, "(*"+expression+")", under.Elem())
	case *types.Slice:
		u.useValue(owner, expression+"[0]", under.Elem())
	case *types.Struct:
		for f := range under.Fields() {
			if f.Exported() {
				u.useValue(owner, expression+"."+f.Name(), f.Type())
			}
		}
	}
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
	if !u.canName(sig) {
		u.line("var _ = %s", name)
		return
	}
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
	case *types.Interface: // others may call its methods, and implement them if they can name all types
		if !u.canName(under) {
			for m := range under.Methods() {
				u.useMethod(name, t, m)
			}
			return
		}
		u.line("var _ = []%s{%s(nil)}", u.typeText(under), name)
		u.line("var _ = []%s{%s(nil)}", name, u.typeText(under))
		return
	case *types.Struct:
		for i := range under.NumFields() {
			f := under.Field(i)
			if key, _, _ := strings.Cut(reflect.StructTag(under.Tag(i)).Get("json"), ","); key != "" {
				u.line("var _ = hasJSONName[%s](%q, %q)", name, f.Name(), key)
			}
			if f.Exported() && u.canName(f.Type()) {
				u.line("func _(v %s) { _ = %s{%s: v} }", u.typeText(f.Type()), name, f.Name())
			}
			if f.Exported() {
				u.useValue(name, "v."+f.Name(), f.Type())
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
	if !u.canName(sig) {
		u.line("func _(v %s) { _ = v.%s }", name, m.Name())
		return
	}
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
