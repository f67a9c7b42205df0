package main

import (
	"bytes"
	"slices"
	"strings"
)

// mutateConf changes a configuration in a few places.
func (g *generator) mutateConf(conf []byte) []byte {
	g.wrong = 0.3
	lines := bytes.SplitAfter(conf, []byte("\n"))
	for range 1 + g.IntN(4) {
		if len(lines) < 2 {
			break
		}
		i := g.IntN(len(lines))
		switch g.IntN(12) {
		case 0:
			lines = slices.Delete(lines, i, i+1)
		case 1:
			lines = slices.Insert(lines, i, lines[g.IntN(len(lines))])
		case 2:
			j := g.IntN(len(lines))
			lines[i], lines[j] = lines[j], lines[i]
		case 3, 4, 5, 6:
			lines[i] = g.mutateValue(lines[i])
		case 7:
			lines[i] = g.mutateBytes(lines[i])
		case 8:
			lines = slices.Insert(lines, i, []byte(g.oddLines()))
		case 9:
			lines[i] = bytes.TrimRight(lines[i], "\r\n") // joins two
		case 10:
			lines = append(lines[:i:i], append(slices.Clone(lines[min(len(lines), i+1+g.IntN(4)):]), []byte{})...)
		default:
			long := pickOne(g, 509, 510, 511, 512, 513, 1022) - len(bytes.TrimRight(lines[i], "\n"))
			lines[i] = append(bytes.Repeat([]byte(pickOne(g, " ", "#", "x")), max(0, long)), lines[i]...)
		}
	}
	return bytes.Join(lines, nil)
}

// mutateValue gives the key on the line another value.
func (g *generator) mutateValue(line []byte) []byte {
	key, value, ok := strings.Cut(strings.TrimRight(string(line), "\r\n"), ":")
	if !ok {
		return line
	}
	switch name := strings.TrimSpace(key); {
	case strings.HasPrefix(name, "ring") || strings.HasSuffix(name, "addr"):
		value = g.nodeAddress(design{family: pickOne(g, 4, 4, 6)}, g.IntN(3), g.IntN(2))
	case name == "name":
		value = pickOne(g, "n1", "n2", "pve1", "left", "other", "nosuch", "", "localhost")
	case name == "transport":
		value = pickOne(g, "knet", "udp", "udpu", "iba", "")
	case strings.HasPrefix(name, "crypto") || name == "secauth":
		value = pickOne(g, "none", "aes256", "sha256", "sha1", "on", "off", "nss", "3des")
	case strings.ContainsAny(value, "0123456789"):
		value = g.anyNumber()
	default:
		value = pickOne(g, words...)
	}
	return []byte(key + ": " + value + "\n")
}

func (g *generator) mutateBytes(line []byte) []byte {
	line = slices.Clone(line)
	for range 1 + g.IntN(2) {
		i := g.IntN(len(line) + 1)
		odd := pickOne(g, "{", "}", ":", "#", " ", "\t", "\r", "\n", "\xa0", "\xc2\xa0", "\xff", "\"", "\v", "\x00", "=", ".", "é", "0", "_")
		if g.isChosen(0.8) && odd == "\x00" {
			odd = "\x01"
		}
		if i < len(line) && g.isChosen(0.5) {
			line = slices.Delete(line, i, i+1)
		}
		line = slices.Insert(line, i, []byte(odd)...)
	}
	return line
}

// oddLines is something to put between two lines.
func (g *generator) oddLines() string {
	g.b = &strings.Builder{}
	g.indent, g.colon, g.eol = "\t", ": ", "\n"
	c := g.makeDesign()
	switch g.IntN(10) {
	case 0:
		g.writeInterface(1, c)
	case 1:
		g.writeSection(1, "node", func(d int) { g.writeNode(d, c, g.IntN(4)) })
	case 2:
		g.writeKey(1, pickOne(g, totemTimers...), g.anyNumber())
	case 3:
		g.writeCrypto(1, c)
	case 4:
		g.writeLogKeys(1)
	case 5:
		g.writeUidgid()
	case 6:
		g.writeOddity()
	case 7:
		g.writeNode(1, c, g.IntN(3))
	case 8:
		g.writeLine(0, pickOne(g, "}", "{", "x {", "totem {", "nodelist {", "logging {", ":", ": x", "  :", "x", "}}", "}{", "{}", "#{", "\xa0", "\xa0x: y", "x\xa0: y", "x: \xa0", "a:{"))
	default:
		g.writeKey(1, pickOne(g, "transport", "name", "subsys", "linknumber", "nodeid", "ring0_addr", "ring1_addr", "mcastport", "link_mode", "version"), g.anyNumber())
	}
	return g.b.String()
}
