package node

// Open says how UDP packets to ports are let through a filter, for people.
func (f Filter) Open(from, to int, device string) string {
	return f.OpeningFor(from, to, device).HowTo().String()
}
