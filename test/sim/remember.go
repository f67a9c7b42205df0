package sim

import "sync"

// What is the same in every schedule is worked out once. Nobody may change these values.
var (
	knownScenarios = sync.OnceValue(Scenarios)
	foundingConfs  remembered // by the name of the scenario
	contents       remembered // a corosync.conf without its version, by the whole text
	uneditedTexts  remembered // a file without the edits by hand, by the whole text
)

// remembered keeps texts for as long as the process runs. It is safe for concurrent use.
type remembered struct{ texts sync.Map }

// get returns the text for a key. It calls compute until that has succeeded.
func (r *remembered) get(key string, compute func() (string, error)) (string, error) {
	if text, isKnown := r.texts.Load(key); isKnown {
		return text.(string), nil
	}
	text, err := compute()
	if err == nil {
		r.texts.Store(key, text)
	}
	return text, err
}

// of is get for a text that can always be computed.
func (r *remembered) of(key string, compute func() string) string {
	text, _ := r.get(key, func() (string, error) { return compute(), nil })
	return text
}
