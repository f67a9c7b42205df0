package sim

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/lists"
)

// Nobody uses the guests of a simulated machine during its join, so these Ops model only what transfer.sh does then.

// Database returns the files in the machine's /etc/pve.
func (m *Machine) Database() map[string]string { return maps.Clone(m.pve.files) }

// eachTransferItem calls do for the items of an Op, while /etc/pve can be written.
func (sh *shell) eachTransferItem(o op.Op, do func(op.TransferItem) error) error {
	blob, err := sh.readBlob(o.Blob)
	if err != nil {
		return err
	}
	items, err := op.DecodeTransfer(blob)
	if err != nil {
		return err
	}
	for _, item := range items {
		if !sh.m.canWritePVE() {
			if err := sh.opAwaitWritable(o); err != nil {
				return err
			}
		}
		if err := errors.Join(do(item), sh.takeQuickStep()); err != nil {
			return err
		}
	}
	return nil
}

func (sh *shell) opImportGuests(o op.Op) error {
	return sh.eachTransferItem(o, func(item op.TransferItem) error {
		switch text := sh.m.Shared(item.File); item.Kind {
		case op.GuestConfig, op.GuestFirewall, op.Credential, op.NodeFile:
			if text != "" && text != item.Text {
				return fmt.Errorf("/etc/pve/%s was created outside this operation", item.File)
			}
			sh.m.SetShared(item.File, item.Text)
		case op.NewEntry, op.NewLines:
			if !strings.Contains(text, item.Text) {
				sh.m.SetShared(item.File, text+"\n"+item.Text)
			}
		case op.OldLoginKey:
			sh.m.SetShared(item.File, strings.Replace(text, item.Text, "", 1))
		case op.ExtendedEntry:
			sh.m.editList(item, "nodes", func(nodes []string) []string { return lists.SortedSet(append(nodes, op.NodeNameOf(o))) })
		case op.ChangedList:
			change := strings.Fields(item.Text)
			sh.m.editList(item, change[0], func([]string) []string { return change[2:] })
		}
		return nil
	})
}

func (sh *shell) opWithdrawGuests(o op.Op) error {
	return sh.eachTransferItem(o, func(item op.TransferItem) error {
		switch item.Kind {
		case op.GuestConfig, op.GuestFirewall, op.Credential, op.NodeFile:
			sh.m.SetShared(item.File, "")
		case op.NewEntry, op.NewLines:
			sh.m.SetShared(item.File, strings.Replace(sh.m.Shared(item.File), "\n"+item.Text, "", 1))
		case op.OldLoginKey:
			sh.m.SetShared(item.File, strings.Replace(sh.m.Shared(item.File), item.Text, "", 1)+item.Text)
		case op.ExtendedEntry:
			sh.m.editList(item, "nodes", func(nodes []string) []string { return lists.Without(nodes, []string{op.NodeNameOf(o)}) })
		case op.ChangedList:
			change := strings.Fields(item.Text)
			sh.m.editList(item, change[0], func([]string) []string { return change[1:2] })
		}
		return nil
	})
}

// editList changes a list in the section of an item. A new key comes right after the head.
func (m *Machine) editList(item op.TransferItem, key string, edit func([]string) []string) {
	head := ": " + item.ID + "\n"
	before, rest, exists := strings.Cut(m.Shared(item.File), head)
	if !exists {
		return
	}
	before += head

	var words []string
	if options, list, hasList := strings.Cut(rest, "\t"+key+" "); hasList && !strings.Contains(options, "\n\n") {
		before += options
		list, rest, _ = strings.Cut(list, "\n")
		words = strings.Split(list, ",")
	}
	if words = lists.Without(edit(words), []string{"-"}); len(words) > 0 {
		before += "\t" + key + " " + strings.Join(words, ",") + "\n"
	}
	m.SetShared(item.File, before+rest)
}

func (sh *shell) opCheckTransfer(o op.Op) error {
	if _, isReplaced := sh.m.pve.saved[sh.entry.id]; isReplaced {
		return nil
	}
	return sh.eachTransferItem(o, func(item op.TransferItem) error {
		hash := node.Absent
		if text := sh.m.Shared(item.File); text != "" {
			hash = node.Hash([]byte(text))
		}
		if item.Kind == op.SourceFile && hash != item.ID {
			return fmt.Errorf("/etc/pve/%s was changed after the plan was made", item.File)
		}
		return nil
	})
}

func (sh *shell) opKeepOwnGuests(op.Op) error { return sh.takeQuickStep() }

// dissolvedFiles are what Dissolve has moved out of /etc/pve.
type dissolvedFiles struct{ conf, resources string }

func (sh *shell) opDissolve(o op.Op) error {
	p := sh.m.pve
	if op.NeedsStoppedCorosync(o) && sh.m.Active("corosync") {
		return errCorosyncStarted
	}
	if _, hasBegun := p.dissolved[sh.entry.id]; !hasBegun {
		if len(sh.m.pvePeers()) > 1 && !op.NeedsStoppedCorosync(o) {
			return errors.New("another node has joined this node's cluster after the plan was made")
		}
		p.dissolved[sh.entry.id] = dissolvedFiles{conf: p.db, resources: sh.m.Shared(haResourcesFile)}
	}
	return sh.editOwnDatabase(dissolvedFiles{})
}

func (sh *shell) opRefound(o op.Op) error {
	files, hasBegun := sh.m.pve.dissolved[sh.entry.id]
	if !hasBegun {
		return nil
	}
	if op.NeedsStoppedCorosync(o) && sh.m.Active("corosync") {
		return errCorosyncStarted
	}
	if err := sh.editOwnDatabase(files); err != nil || op.NeedsStoppedCorosync(o) {
		return err
	}
	return sh.opAwaitWritable(o)
}

var errCorosyncStarted = errors.New("corosync has been started on the node; stop it and try again")

// editOwnDatabase is edit_own_database. It always restarts pmxcfs.
func (sh *shell) editOwnDatabase(files dissolvedFiles) error {
	m := sh.m
	for _, act := range []func(){
		func() { m.units["pve-cluster"].active = "inactive" },
		func() {
			m.pve.db = files.conf
			m.SetShared(haResourcesFile, files.resources)
		},
		m.startPmxcfs,
	} {
		if err := sh.takeQuickStep(); err != nil {
			return err
		}
		act()
	}
	return nil
}
