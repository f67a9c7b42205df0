package cli

import (
	"fmt"
	"strconv"
	"strings"
)

// Ranges lists words in their order, and leaves none out. Neighbours that differ only in their last number are
// written together, as pdsh does: "n[1-6,8], backup". Bare numbers get no brackets.
func Ranges(words []string) string {
	var parts []string
	for len(words) > 0 {
		prefix, first, suffix := cutLastNumber(words[0])
		numbers := []string{first}
		for _, word := range words[1:] {
			p, number, s := cutLastNumber(word)
			if first == "" || number == "" || p != prefix || s != suffix {
				break
			}
			numbers = append(numbers, number)
		}
		text := numberRanges(numbers)
		if len(numbers) > 1 && prefix+suffix != "" {
			text = "[" + text + "]"
		}
		parts, words = append(parts, prefix+text+suffix), words[len(numbers):]
	}
	return strings.Join(parts, ", ")
}

func cutLastNumber(word string) (prefix, number, suffix string) {
	const digits = "0123456789"
	end := strings.LastIndexAny(word, digits) + 1
	prefix = strings.TrimRight(word[:end], digits)
	return prefix, word[len(prefix):end], word[end:]
}

func numberRanges(numbers []string) string {
	var parts []string
	start := 0
	for i, number := range numbers {
		if i+1 < len(numbers) && isSuccessor(numbers[i+1], number) {
			continue
		}
		if i > start {
			number = numbers[start] + "-" + number
		}
		parts, start = append(parts, number), i+1
	}
	return strings.Join(parts, ",")
}

// isSuccessor keeps leading zeros: 09 follows 08, and 9 does not.
func isSuccessor(next, number string) bool {
	n, err := strconv.ParseUint(number, 10, 63)
	return err == nil && next == fmt.Sprintf("%0*d", len(number), n+1)
}
