package cli

import "context"

// Setup gives the tests what NewStreams decides for the real streams.
func (s *Streams) Setup(lookupEnv func(string) (string, bool), color string) {
	s.detectTerminal(lookupEnv, color)
}

// Password is AskTerminal for a secret, on the streams instead of the terminal of the process.
func (s *Streams) Password(ctx context.Context, prompt string) ([]byte, error) {
	s.asking.Lock()
	defer s.asking.Unlock()
	return s.readPassword(ctx, prompt)
}
