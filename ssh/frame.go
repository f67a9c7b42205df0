package ssh

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The protocol between Shell and loop.sh. Requests are lines of words, and then bytes that the line counts:
//
//	r ID MODE LIMIT SIZE INPUT LENGTH...   ID counts up; MODE is c (child) or s (in the shell itself); LIMIT is in seconds
//	<SIZE bytes>                           script and arguments, whose lengths are the LENGTHs
//	<INPUT bytes>                          the script's standard input
//
// A long script is sent only once. With +LENGTH in place of its length, the shell keeps it. A later request has @ID
// there, with the ID of the earlier one, and leaves the script out.
//
// Any other line is a heartbeat. Only heartbeats are sent while a request is unanswered: head(1), which takes the
// input off the shell's standard input, may read ahead without harm, and so may the script. An answer is
//
//	a ID STATUS SIZE SIZE
//	<the bytes of standard output> <the bytes of standard error>
//
// and empty lines come between answers.

const heartbeat = "h\n"

// maxArgument is the length of the longest argument that Linux passes on to a process, MAX_ARG_STRLEN, less its NUL.
const maxArgument = 128<<10 - 1

// maxOutput bounds what a command may answer on either stream. The longest answer is the history of a cluster of 384 nodes: fifty
// plans of half a megabyte each.
const maxOutput = 64 << 20

// inputSize returns how many bytes of standard input c has.
func (c Command) inputSize() int {
	n := 0
	for _, piece := range c.Stdin {
		n += len(piece)
	}
	return n
}

// The shell keeps up to maxKept scripts of at least longScript bytes. To read a long script costs it three processes.
const (
	longScript = 1 << 10
	maxKept    = 16
)

// keptScripts has the scripts that a shell keeps, each with the ID of the request that brought it.
type keptScripts map[string]uint64

// request is one request frame.
type request struct {
	head  string   // its first line
	texts []string // the script, unless the shell has it, and the arguments
	input [][]byte
}

// newRequest returns the frame for c. The caller must send it, because later frames may refer to it.
func newRequest(id uint64, c Command, kept keptScripts) (request, error) {
	texts := append([]string{c.Script}, c.Args...)
	var lengths []string
	size := 0
	for _, text := range texts {
		if strings.ContainsRune(text, 0) {
			return request{}, errors.New("script or argument contains a NUL byte")
		}
		if len(text) > maxArgument {
			return request{}, fmt.Errorf("script or argument is too long (%d bytes, limit %d); use Stdin instead", len(text), maxArgument)
		}
		lengths = append(lengths, strconv.Itoa(len(text)))
		size += len(text)
	}
	if size == 0 {
		return request{}, errors.New("empty script")
	}
	if earlier, isKept := kept[c.Script]; isKept {
		lengths[0], texts, size = fmt.Sprintf("@%d", earlier), texts[1:], size-len(c.Script)
	} else if len(c.Script) >= longScript && len(kept) < maxKept {
		lengths[0], kept[c.Script] = "+"+lengths[0], id
	}
	mode := "c"
	if c.InShell {
		mode = "s"
	}
	limit := strconv.FormatFloat(c.timeLimit().Seconds(), 'f', -1, 64)
	head := fmt.Sprintf("r %d %s %s %d %d %s\n", id, mode, limit, size, c.inputSize(), strings.Join(lengths, " "))
	return request{head, texts, c.Stdin}, nil
}

// maxWrite is how much is written at once: a connection keeps buffers of that size for as long as it lives.
const maxWrite = 1 << 10

// writeRequest writes a frame. It has no more than maxWrite of it in memory: hundreds of
// nodes may be sent the same long script at once.
func writeRequest(w io.Writer, r request) error {
	b := bufio.NewWriterSize(w, maxWrite)
	writeText(b, r.head)
	for _, text := range r.texts {
		writeText(b, text)
	}
	for _, piece := range r.input {
		for part := range slices.Chunk(piece, maxWrite) {
			_, _ = b.Write(part)
		}
	}
	return b.Flush()
}

// writeText writes s to b, which is maxWrite long, in pieces.
func writeText(b *bufio.Writer, s string) {
	for len(s) > 0 {
		n, _ := b.WriteString(s[:min(len(s), maxWrite)]) // an error stays for Flush
		if n == 0 {
			return
		}
		s = s[n:]
	}
}

// answer is one reply frame.
type answer struct {
	id     uint64
	result Result
}

// readAnswer reads one reply; begun is called once its first line is read. The error is io.EOF only if there was
// nothing to read.
func readAnswer(r *bufio.Reader, begun func()) (answer, error) {
	line, err := r.ReadSlice('\n')
	for err == nil && len(line) == 1 {
		line, err = r.ReadSlice('\n')
	}
	if err != nil {
		if len(line) > 0 && errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return answer{}, err
	}
	begun()
	fields := strings.Fields(string(line))
	var numbers [4]uint64
	ok := len(fields) == 5 && fields[0] == "a"
	for i := 0; ok && i < len(numbers); i++ {
		numbers[i], err = strconv.ParseUint(fields[i+1], 10, 63)
		ok = err == nil
	}
	if !ok || numbers[1] > 255 {
		return answer{}, fmt.Errorf("invalid response from the shell: %q", line)
	}
	if numbers[2] > maxOutput || numbers[3] > maxOutput {
		return answer{}, fmt.Errorf("command output is too large (%d bytes, limit %d)", max(numbers[2], numbers[3]), maxOutput)
	}
	a := answer{id: numbers[0], result: Result{Status: int(numbers[1])}}
	if a.result.Stdout, err = readBytes(r, int64(numbers[2])); err == nil {
		a.result.Stderr, err = readBytes(r, int64(numbers[3]))
	}
	return a, err
}

// readBytes reads n bytes, and does not believe in n before they have come.
func readBytes(r io.Reader, n int64) ([]byte, error) {
	var b bytes.Buffer
	b.Grow(int(min(n, 256<<10)) + bytes.MinRead) // else it is copied again and again as it grows
	if _, err := io.CopyN(&b, r, n); errors.Is(err, io.EOF) {
		return nil, io.ErrUnexpectedEOF
	} else if err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

// timeLimit returns how long the command may run.
func (c Command) timeLimit() time.Duration {
	if c.Timeout <= 0 {
		return time.Minute
	}
	return c.Timeout
}
