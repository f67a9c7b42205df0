package corosyncconf

import (
	"cmp"
	"fmt"
)

// timerOr returns a number of the totem section; unset if it is missing. 0 stands for the
// default, too.
func (t *totemChecker) timerOr(key string, unset uint32) uint32 {
	if s, ok := t.numberAt("totem." + key); ok && s.n != 0 {
		return uint32(s.n)
	}
	return unset
}

// tokenTimeout returns the token timeout for all nodes together.
func (t *totemChecker) tokenTimeout() uint32 {
	token := t.timerOr("token", uint32(defaultToken(t.target.Release)))
	if nodes := uint32(len(t.links[0].members)); nodes > 2 {
		token += (nodes - 2) * uint32(t.numberOr("totem.token_coefficient", 650))
	}
	return token
}

// checkTimers checks timeouts as totem_volatile_config_read and
// totem_volatile_config_validate do.
func (t *totemChecker) checkTimers() {
	token := t.tokenTimeout()
	retransmits := t.timerOr("token_retransmits_before_loss_const", 4)
	retransmit := t.timerOr("token_retransmit", cInt(float64(token)/(float64(retransmits)+0.2)))
	hold := t.timerOr("hold", cInt(float64(retransmit)*0.8-tick))
	join := t.timerOr("join", 50)
	consensus := t.timerOr("consensus", cInt(float64(float32(1.2*float64(token)))))

	t.checkTimeout("max_network_delay", t.timerOr("max_network_delay", 50), "")
	isTokenOK := t.checkTimeout("token", token, "")
	if isTokenOK {
		origin := ""
		if _, ok := t.numberAt("totem.token_retransmit"); !ok {
			origin = fmt.Sprintf("the value is derived from a token timeout of %d ms and %d retransmits", token, retransmits)
		}
		if t.checkTimeout("token_retransmit", retransmit, origin) {
			least := uint32(minHold)
			if t.target.Release == V24 {
				least = minTimeout
			}
			t.checkLeast("hold", hold, least, " ms", "")
		}
	}
	if s, ok := t.numberAt("totem.token_warning"); ok && s.n > 100 && t.target.Release > V24 {
		t.reportRefusal(CodeTimer, s.line, fmt.Sprintf("totem.token_warning is %d%%, but must be between 0 and 100", s.n),
			"Use a percentage from 0 to 100, or remove the line to use the default of 75.")
	}
	isJoinOK := t.checkTimeout("join", join, "")
	_, isSet := t.numberAt("totem.consensus")
	if t.checkTimeout("consensus", consensus, "") && isJoinOK && (isTokenOK || isSet) && consensus < join {
		t.reportRefusal(CodeTimer, cmp.Or(t.values["totem.consensus"].line, t.values["totem.join"].line, t.values["totem.token"].line),
			fmt.Sprintf("totem.consensus (%d ms) must not be less than totem.join (%d ms)", consensus, join),
			"Remove the custom timeouts; the defaults are suitable for most clusters.")
	}
	t.checkTimeout("merge", t.timerOr("merge", 200), "")
	t.checkTimeout("downcheck", t.timerOr("downcheck", 1000), "")
	if t.target.Release == V24 {
		threshold := t.timerOr("rrp_problem_count_threshold", 10)
		t.checkTimeout("rrp_problem_count_timeout", t.timerOr("rrp_problem_count_timeout", 2000), "")
		t.checkLeast("rrp_problem_count_threshold", threshold, 2, "", "")
		t.checkLeast("rrp_problem_count_mcast_threshold", t.timerOr("rrp_problem_count_mcast_threshold", threshold*10), 2, "", "")
		t.checkTimeout("rrp_token_expired_timeout", t.timerOr("rrp_token_expired_timeout", retransmit), "")
	}
}

// checkTimeout is checkLeast for a timeout in ms.
func (t *totemChecker) checkTimeout(key string, value uint32, origin string) bool {
	return t.checkLeast(key, value, minTimeout, " ms", origin)
}

// checkLeast reports a value of the totem section that is too low, and returns whether it
// is high enough. origin says from which other values corosync made it.
func (t *totemChecker) checkLeast(key string, value, least uint32, unit, origin string) bool {
	if value >= least {
		return true
	}
	s := t.values["totem."+key]
	l, remedy := s.line, fmt.Sprintf("Set %s to at least %d, or remove the line; the default is suitable for most clusters.", key, least)
	if !s.number {
		l = cmp.Or(l, t.values["totem.token"].line, t.values["totem.token_retransmits_before_loss_const"].line, t.values["totem.token_coefficient"].line)
		remedy = "Increase totem.token, or remove the custom token settings; the defaults are suitable for most clusters."
	}
	message := fmt.Sprintf("totem.%s is %s, but must be at least %s", key, fmt.Sprint(value, unit), fmt.Sprint(least, unit))
	if origin != "" {
		message += " (" + origin + ")"
	}
	t.reportRefusal(CodeTimer, l, message, remedy)
	return false
}

// cInt converts f to an int and then to an unsigned int, as C does. If f is too large, x86
// returns the smallest int.
func cInt(f float64) uint32 {
	if f >= 1<<31 || f < -1<<31 {
		return 1 << 31
	}
	return uint32(int32(f))
}
