package logfile

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"time"
)

// stamp is the time at the beginning of a line, as far as the line specifies it.
type stamp struct {
	dating
	year, month, day int
	clock            time.Duration // the time of day
	offset           time.Duration // of the zone
}

// dating says what the times of a log have beside the day and the time of day.
type dating struct {
	hasYear, hasZone bool
	hasOddZone       bool // its name does not determine the offset
	isMadeUp         bool // the lines have no time at all
}

// time returns the time. Without a zone, it is given as if it were in UTC.
func (s stamp) time() time.Time {
	return time.Date(s.year, time.Month(s.month), s.day, 0, 0, 0, 0, time.UTC).Add(s.clock - s.offset)
}

func stampOf(t time.Time) stamp {
	year, month, day := t.UTC().Date()
	return stamp{dating{hasYear: true, hasZone: true}, year, int(month), day, t.Sub(t.Truncate(24 * time.Hour)), 0}
}

// cursor is what is left of a line. It is parsed by hand, since regular expressions are too slow for every line of a log.
type cursor []byte

func isDigit(b byte) bool  { return b >= '0' && b <= '9' }
func isUpper(b byte) bool  { return b >= 'A' && b <= 'Z' }
func isLetter(b byte) bool { return isUpper(b) || b >= 'a' && b <= 'z' }
func isSpace(b byte) bool  { return b == ' ' || b == '\t' }

// skip skips the next byte if it is b.
func (c *cursor) skip(b byte) bool {
	if len(*c) == 0 || (*c)[0] != b {
		return false
	}
	*c = (*c)[1:]
	return true
}

// takeWhile reads the bytes that fit.
func (c *cursor) takeWhile(fits func(byte) bool) []byte {
	rest, end := *c, 0
	for end < len(rest) && fits(rest[end]) {
		end++
	}
	*c = rest[end:]
	return rest[:end]
}

// skipSpaces reports whether there were any.
func (c *cursor) skipSpaces() bool { return len(c.takeWhile(isSpace)) > 0 }

// number reads up to most digits into value, and returns how many there were.
func (c *cursor) number(value *int, most int) (digits int) {
	rest, sum := *c, 0
	for digits < most && digits < len(rest) && isDigit(rest[digits]) {
		sum = sum*10 + int(rest[digits]-'0')
		digits++
	}
	*c, *value = rest[digits:], sum
	return digits
}

// word reads up to the next space, and skips the spaces.
func (c *cursor) word() []byte {
	word := c.takeWhile(func(b byte) bool { return !isSpace(b) })
	c.skipSpaces()
	return word
}

// cutStamp reads the time with which a line begins: a date and a time of day, and maybe a weekday, a zone and a year.
//
//	Mar  2 09:14:00.250                 syslog, journalctl, corosync and Pacemaker; also with a year after the day or the time
//	Mon Mar  2 09:14:00 CET 2026        date and ctime; the zone may be missing
//	02.03.2026 09:14:00                 the day first
//	2026-03-02T09:14:00.250+01:00       RFC 3339; also with a space for the T, and with +0100, Z, UTC or no zone
//	Mon 2026-03-02 09:14:00 CET         journalctl -o short-full
//	1772439240.250000                   journalctl -o short-unix
func cutStamp(text []byte) (s stamp, rest []byte, ok bool) {
	c := cursor(text)
	if len(c) < len("Mar 2 9:14:00") {
		return s, nil, false
	}
	isFull := c[3] == ' ' && c[8] == '-' && isLetter(c[0])
	if hasWeekday := isFull || c[3] == ' ' && c[7] == ' ' && isUpper(c[4]); hasWeekday {
		c = c[4:]
	}
	if isDigit(text[0]) && text[10] == '.' {
		ok = c.unixTime(&s)
	} else if ok = c.readDate(&s) && c.timeOfDay(&s); ok {
		c.readZone(&s, isFull)
		c.readYear(&s)
	}
	c.skip(']')
	if ok && (c.skipSpaces() || len(c) == 0) && s.isValid() {
		return s, c, true
	}
	return s, nil, false
}

func (s stamp) isValid() bool {
	return s.month >= 1 && s.month <= 12 && s.day >= 1 && s.day <= 31 && (!s.hasYear || s.year >= 1970 && s.year < 2200)
}

func (c *cursor) unixTime(s *stamp) bool {
	seconds, _ := strconv.ParseInt(string(c.takeWhile(isDigit)), 10, 64)
	*s = stampOf(time.Unix(seconds, 0).Add(c.readFraction()))
	return seconds >= 1e9
}

// readDate also skips what separates the date from the time of day.
func (c *cursor) readDate(s *stamp) bool {
	separator := func() bool { return c.skip('-') || c.skip('/') }
	switch text := *c; {
	case text[2] == '.' && text[5] == '.':
		s.hasYear = c.number(&s.day, 2) == 2 && c.skip('.') && c.number(&s.month, 2) == 2 && c.skip('.') && c.number(&s.year, 4) == 4
	case isDigit(text[0]) && isDigit(text[2]): // not 3月
		s.hasYear = c.number(&s.year, 4) == 4 && separator() && c.number(&s.month, 2) == 2 && separator() && c.number(&s.day, 2) == 2
	default:
		name, digits := c.word(), c.number(&s.day, 2)
		if c.readYear(s); digits > 0 && c.skipSpaces() && len(*c) > 5 && ((*c)[4] == ':' || (*c)[5] == ':') { // monthOf is slow for other words
			s.month = monthOf(name)
		}
		return s.month > 0
	}
	return s.hasYear && (c.skip('T') || c.skip('_') || c.skipSpaces())
}

// readYear reads a year that is a word of its own, if the stamp has none yet.
func (c *cursor) readYear(s *stamp) {
	rest, year := *c, 0
	isYear := !s.hasYear && rest.skipSpaces() && rest.number(&year, 4) == 4 && year >= 1970 && year < 2200
	if isYear && len(rest) > 0 && (rest[0] == ' ' || rest[0] == ']') {
		*c, s.year, s.hasYear = rest, year, true
	}
}

// zoneHours has the names of zones that stand for one offset. CST, IST and PST do not.
var zoneHours = map[string]time.Duration{
	"Z": 0, "UTC": 0, "GMT": 0, "WET": 0, "WEST": 1, "BST": 1, "CET": 1, "CEST": 2, "EET": 2, "EEST": 3, "MSK": 3, "SAST": 2,
	"WIB": 7, "HKT": 8, "AWST": 8, "JST": 9, "KST": 9, "AEST": 10, "AEDT": 11, "NZST": 12, "NZDT": 13,
	"EDT": -4, "EST": -5, "MDT": -6, "MST": -7, "PDT": -7,
}

// readZone reads an offset or the name of a zone, if one follows. Unless the format always has one, a name may be the host's.
func (c *cursor) readZone(s *stamp, isExpected bool) {
	rest, hours, minutes := *c, 0, 0
	rest.skip(' ')
	if isBehind := rest.skip('-'); (isBehind || rest.skip('+')) && rest.number(&hours, 2) == 2 {
		rest.skip(':')
		rest.number(&minutes, 2)
		if s.offset = time.Duration(hours*60+minutes) * time.Minute; isBehind {
			s.offset = -s.offset
		}
		*c, s.hasZone = rest, true
	} else if name := rest.takeWhile(isUpper); len(name) > 0 && (len(rest) == 0 || isSpace(rest[0]) || rest[0] == ']') {
		offset, isKnown := zoneHours[string(name)]
		hadYear := s.hasYear
		if rest.readYear(s); isExpected || s.hasYear != hadYear || isKnown && (hadYear || offset == 0) {
			*c, s.offset, s.hasZone, s.hasOddZone = rest, offset*time.Hour, isKnown, !isKnown
		}
	}
}

func (c *cursor) timeOfDay(s *stamp) bool {
	var hour, minute, second int
	ok := c.number(&hour, 2) > 0 && c.skip(':') && c.number(&minute, 2) == 2 && c.skip(':') && c.number(&second, 2) == 2
	s.clock = time.Duration(hour*3600+minute*60+second)*time.Second + c.readFraction()
	if isPM := bytes.HasPrefix(*c, []byte(" PM ")); hour <= 12 && (isPM || bytes.HasPrefix(*c, []byte(" AM "))) {
		if *c, s.clock = (*c)[len(" PM"):], s.clock%(12*time.Hour); isPM {
			s.clock += 12 * time.Hour
		}
	}
	return ok && hour < 24 && minute < 60 && second <= 60
}

func (c *cursor) readFraction() time.Duration {
	nanos := 0
	if c.skip('.') || c.skip(',') {
		for digits := c.number(&nanos, 9); digits < 9; digits++ {
			nanos *= 10
		}
	}
	return time.Duration(nanos)
}

// otherMonths has the abbreviations that journalctl prints in other languages, January first.
var otherMonths = [12]string{
	"jan jän janv ene gen sty янв 一月", "feb févr fev lut фев 二月", "mar mär mrz mars mrt мар 三月", "apr avr avril abr kwi апр 四月",
	"may mai mag mei maj мая май 五月", "jun juin giu cze июн 六月", "jul juil lug июл 七月", "aug août ago sie авг 八月",
	"sep sept set wrz сен 九月", "oct okt ott out paź окт 十月", "nov ноя 十一月", "dec dez déc dic gru дек 十二月",
}

// monthOf returns the number of a month, or 0.
func monthOf(name []byte) int {
	if at := bytes.Index([]byte("JanFebMarAprMayJunJulAugSepOctNovDec"), name); len(name) == 3 && at%3 == 0 {
		return at/3 + 1
	}
	rest, month := cursor(name), 0
	if rest.number(&month, 2) > 0 && (string(rest) == "月" || string(rest) == "월") {
		return month
	}
	word := " " + strings.ToLower(strings.TrimSuffix(string(name), ".")) + " "
	return 1 + slices.IndexFunc(otherMonths[:], func(names string) bool { return strings.Contains(" "+names+" ", word) })
}
