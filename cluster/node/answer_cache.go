package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"slices"
	"sync"

	"clusterctl/quorum"
)

// recent keeps the last few values that it has made.
type recent[V any] struct {
	mu     sync.Mutex
	values []V
}

// keptOrMade returns the kept value for which is returns true. If there is none, it
// calls make and keeps the new value.
func (r *recent[V]) keptOrMade(is func(V) bool, make func() V) V {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, v := range r.values {
		if is(v) {
			return v
		}
	}
	const kept = 8
	v := make()
	r.values = append(r.values, v)
	r.values = slices.Clone(r.values[max(0, len(r.values)-kept):])
	return v
}

// AnswerCache keeps data that most nodes of a cluster have in common, once for all of
// them. With hundreds of nodes, each piece of it is as long as the list of nodes.
// Without the cache, status of 384 nodes takes five times the memory. Nobody may change the
// values that it returns.
type AnswerCache struct {
	begun sync.Once
	asked chan struct{} // has an element for each long answer that is under way
	confs recent[ConfFile]
	cmaps recent[*commonCmap]
}

// MaxAnswers is how many long answers may be requested at a time. With hundreds of
// nodes, each takes some hundred kilobytes and a fraction of a second.
const MaxAnswers = 32

// awaitTurn waits until another long answer may be requested. The caller calls done
// when it has read the answer.
func (a *AnswerCache) awaitTurn(ctx context.Context) (done func(), err error) {
	a.begun.Do(func() { a.asked = make(chan struct{}, MaxAnswers) })
	select {
	case a.asked <- struct{}{}:
		return func() { <-a.asked }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// sameConf parses a corosync.conf, unless another node has sent the same one.
func (a *AnswerCache) sameConf(s Section) ConfFile {
	if s.status != 0 {
		return ParseConf(s)
	}
	hash := Hash(s.uncheckedBytes()) // the status is 0
	return a.confs.keptOrMade(func(c ConfFile) bool { return c.Hash == hash }, func() ConfFile {
		return ParseConf(s.cloned())
	})
}

// commonCmap is the part of corosync's cmap that is about all nodes.
type commonCmap struct {
	sum      [sha256.Size]byte
	keys     quorum.Cmap
	versions map[ID]uint64
	err      error
}

// isCounter reports whether a key differs on each node and changes all the time.
// Such a key says nothing about the settings that a node runs with.
func isCounter(key []byte) bool {
	return isCommon(key) && bytes.HasPrefix(key, []byte("runtime.")) && bytes.HasSuffix(key, []byte(".join_count"))
}

// isCommon reports whether a key is about all nodes. corosync 2.4 has its members
// in another place.
func isCommon(key []byte) bool {
	return bytes.HasPrefix(key, []byte("nodelist.node.")) || bytes.HasPrefix(key, []byte("runtime.members.")) ||
		bytes.HasPrefix(key, []byte("runtime.totem.pg.mrp.srp.members."))
}

// splitCmap reads the output of corosync-cmapctl. It returns the node's own keys,
// and the keys that the node has in common with others. Counters are left out.
func (a *AnswerCache) splitCmap(out []byte) (quorum.Cmap, *commonCmap, error) {
	var own []byte
	common := sha256.New()
	for line := range bytes.Lines(out) {
		key, _, _ := bytes.Cut(line, []byte(" "))
		switch {
		case isCounter(key):
		case isCommon(key):
			common.Write(line)
		default:
			own = append(own, line...)
		}
	}
	keys, err := quorum.ParseCmap(own)
	if err != nil {
		return nil, nil, err
	}
	sum := [sha256.Size]byte(common.Sum(nil))
	c := a.cmaps.keptOrMade(func(c *commonCmap) bool { return c.sum == sum }, func() *commonCmap {
		c := &commonCmap{sum: sum}
		var lines []byte
		for line := range bytes.Lines(out) {
			if key, _, _ := bytes.Cut(line, []byte(" ")); isCommon(key) && !isCounter(key) {
				lines = append(lines, line...)
			}
		}
		if c.keys, c.err = quorum.ParseCmap(lines); c.err == nil {
			c.versions = c.keys.MemberVersions()
		}
		return c
	})
	return keys, c, c.err
}
