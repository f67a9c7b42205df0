package desired

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// YAML returns the text of the file.
func (f *File) YAML() ([]byte, error) {
	var out bytes.Buffer
	dumper, err := yaml.NewDumper(&out, yaml.WithIndent(2), yaml.WithLineWidth(-1))
	if err == nil {
		err = dumper.Dump(f.tree())
	}
	if err == nil {
		err = dumper.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("failed to generate the cluster file: %w", err)
	}
	return out.Bytes(), nil
}

// JSON returns the file as JSON. It keeps the order of the nodes, from which a new cluster has its ids.
func (f *File) JSON() []byte {
	root := newMapping(0)
	addEntry(root, "schema", scalar("1"))
	root.Content = append(root.Content, f.tree().Content...)
	return appendJSON(nil, root)
}

func appendJSON(out []byte, n *yaml.Node) []byte {
	quoted := func(text string) []byte {
		data, _ := json.Marshal(text) // a string cannot fail
		return data
	}
	switch n.Tag {
	case "!!null":
		return append(out, "null"...)
	case "!!int":
		return append(out, n.Value...)
	case "!!str":
		return append(out, quoted(n.Value)...)
	}
	out = append(out, '{')
	for i := 0; i < len(n.Content); i += 2 {
		if i > 0 {
			out = append(out, ',')
		}
		out = appendJSON(append(append(out, quoted(n.Content[i].Value)...), ':'), n.Content[i+1])
	}
	return append(out, '}')
}

func (f *File) tree() *yaml.Node {
	root, nodes, links, conf := newMapping(0), newMapping(0), newMapping(0), newMapping(0)
	for _, n := range f.Nodes {
		addEntry(nodes, n.Name, n.tree())
	}
	options := map[int]*yaml.Node{}
	for _, l := range f.Links {
		options[l.Number] = newMapping(yaml.FlowStyle)
		if l.Network.IsValid() {
			addText(options[l.Number], "network", l.Network.String())
		}
		addEntry(links, strconv.Itoa(l.Number), options[l.Number])
	}
	for _, s := range f.Conf {
		value := scalar(s.Value)
		if s.Value == "" {
			value = null()
		}
		if link, ok := s.link(); ok && options[link] != nil && s.Path.String() == linkPath(link, s.Path.Name()) {
			addEntry(options[link], s.Path.Name(), value)
		} else {
			addEntry(conf, s.Path.String(), value)
		}
	}
	addEntry(root, "cluster", scalar(f.Cluster))
	addUnlessEmpty(root, "nodes", nodes)
	addUnlessEmpty(root, "links", links)
	addUnlessEmpty(root, "conf", conf)
	if f.Device != nil {
		addEntry(root, "qdevice", f.Device.tree())
	} else if f.NoDevice {
		addEntry(root, "qdevice", null())
	}
	return root
}

func (n Node) tree() *yaml.Node {
	tree, links := newMapping(yaml.FlowStyle), newMapping(yaml.FlowStyle)
	for _, link := range slices.Sorted(maps.Keys(n.Links)) {
		addText(links, strconv.Itoa(link), n.Links[link])
	}
	addText(tree, "ssh", n.SSH)
	addUnlessEmpty(tree, "links", links)
	if n.ID != 0 {
		addText(tree, "id", fmt.Sprint(n.ID))
	}
	if n.Votes != nil {
		addText(tree, "votes", strconv.Itoa(*n.Votes))
	}
	return tree
}

func (d *Device) tree() *yaml.Node {
	tree := newMapping(yaml.FlowStyle)
	addText(tree, "host", d.Host)
	addText(tree, "address", d.Address)
	addText(tree, "algorithm", d.Algorithm)
	addText(tree, "tls", d.TLS)
	return tree
}

func newMapping(style yaml.Style) *yaml.Node {
	return &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Style: style}
}

func addEntry(to *yaml.Node, key string, value *yaml.Node) {
	to.Content = append(to.Content, scalar(key), value)
}

func addUnlessEmpty(to *yaml.Node, key string, mapping *yaml.Node) {
	if len(mapping.Content) > 0 {
		addEntry(to, key, mapping)
	}
}

func addText(to *yaml.Node, key, text string) {
	if text != "" {
		addEntry(to, key, scalar(text))
	}
}

func null() *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Value: "null"} }

// scalar returns a text in a form that other readers of YAML do not change either.
func scalar(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	if number, err := strconv.Atoi(text); err == nil && strconv.Itoa(number) == text {
		n.Tag = "!!int"
	}
	isOldBoolean := slices.Contains([]string{"y", "n", "yes", "no", "on", "off"}, strings.ToLower(text))
	if isOldBoolean || strings.Contains(text, ":") {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}
