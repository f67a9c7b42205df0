package failover

import (
	"cmp"
	"context"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/internal/howto"
	"clusterctl/internal/secret"
)

// testedPrograms has the programs with a configuration test, and how an admin would run it.
var testedPrograms = map[string]string{
	"nginx": "nginx -t", "openresty": "openresty -t", "haproxy": "haproxy -c",
	"httpd": "httpd -t", "apache2": "apachectl -t", "apachectl": "apachectl -t", "apache2ctl": "apachectl -t",
}

// testedAgents has the OCF agents that run one of them.
var testedAgents = map[string]struct{ programParameter, fileParameter, fileOption string }{
	"nginx":   {"httpd", "configfile", "-c"},
	"apache":  {"httpd", "configfile", "-f"},
	"haproxy": {"binpath", "conffile", "-f"},
}

// configTest is a run of a service's own configuration test. The zero value means that it has none.
type configTest struct {
	name    string // such as "nginx -t"
	request string // an argument of put_config_tests
}

// configResult is the answer to a configTest.
type configResult struct {
	configTest
	hasPassed bool
	rejection string // the service's own error
	err       error  // why the test could not be run
}

// configTestOf returns the test for a resource on a node. Tests run as root, so a unit with another user gets none:
// its configuration could load that user's code.
func (s *Site) configTestOf(r *resource, m *machine) configTest {
	if u := m.units[r.unitName()]; u != nil {
		runsAsRoot := slices.Contains([]string{"", "root"}, u.get("User")) && u.get("DynamicUser") != "yes" && u.get("RootDirectory") == ""
		for _, program := range slices.Backward(u["Program"]) {
			if name := testedPrograms[path.Base(program)]; name != "" && runsAsRoot {
				return configTest{name, r.unitName() + "\n" + program}
			}
		}
		return configTest{}
	}

	agent, isTested := testedAgents[r.Type]
	parameters := s.layout.Parameters(r.Primitive, m.name)
	hasHiddenOptions := slices.ContainsFunc([]string{"options", "extraconf", "envfiles"}, func(name string) bool {
		_, isSet := parameters[name] // filter_cib keeps most of their values on the node
		return isSet
	})
	if !isTested || r.Provider != "heartbeat" || hasHiddenOptions {
		return configTest{}
	}

	program := cmp.Or(parameters[agent.programParameter], m.programOfAgent(r.Type))
	words := []string{"", program}
	if file := cmp.Or(parameters[agent.fileParameter], m.agents[r.agentPath()].defaults[agent.fileParameter]); file != "" {
		words = append(words, agent.fileOption, file)
	}
	if r.Type == "apache" {
		words = append(words, "-DSTATUS") // as the agent does
	}
	if name := testedPrograms[path.Base(program)]; name != "" {
		return configTest{name, strings.Join(words, "\n")}
	}
	return configTest{}
}

// hasOwnTest reports whether a resource's program has a configuration test, whether or not clusterctl can run it.
func (r *resource) hasOwnTest(m *machine) bool {
	u := m.units[r.unitName()]
	if u == nil {
		_, isTested := testedAgents[r.Type]
		return isTested
	}

	const suseApache = "start_apache2"
	return slices.ContainsFunc(u["Program"], func(program string) bool {
		return testedPrograms[path.Base(program)] != "" || path.Base(program) == suseApache
	})
}

func (m *machine) programOfAgent(agent string) string {
	if agent != "apache" {
		return agent
	}
	if isDebian, _ := m.has(need{kind: aProgram, name: "apache2"}); isDebian {
		return "apache2"
	}
	return "httpd"
}

// testConfigs runs the tests on the nodes that may get a resource. Its present node runs them too, since only that one
// may have the files on shared storage.
func (s *Site) testConfigs(ctx context.Context, shells map[string]node.Node) {
	s.each(func(m *machine) {
		tests := map[string]configTest{}
		for _, r := range s.resources {
			hasTarget := len(r.nodes) < len(s.machines)
			if test := s.configTestOf(r, m); test.name != "" && hasTarget {
				tests[r.ID] = test
			}
		}
		if len(tests) == 0 {
			return
		}

		ids := slices.Sorted(maps.Keys(tests))
		var requests []string
		for _, id := range ids {
			requests = append(requests, tests[id].request)
		}

		sections := m.ask(ctx, shells, "put_config_tests", "", requests...)
		m.configs = map[string]configResult{}
		for i, id := range ids {
			m.configs[id] = parseConfigResult(tests[id], sections["config-test:"+strconv.Itoa(i)])
		}
	})
}

func parseConfigResult(test configTest, section node.Section) configResult {
	const rejected, hasNoTest = 1, 3
	if _, err := section.Text(); err == nil {
		return configResult{configTest: test, hasPassed: true}
	}

	text, err := section.Text(rejected, hasNoTest)
	return configResult{configTest: test, rejection: secret.InLog(strings.TrimSpace(text)), err: err}
}

// checkConfig goes by the service's own test. An error does not count if it may come from a file that is there only
// once the resource starts.
func (c *comparison) checkConfig() {
	here, there := c.here.configs[c.r.ID], c.there.configs[c.r.ID]
	needsSharedFiles := c.hasSharedConfig() || c.namesLaterPath(there.rejection)

	switch {
	case there.err != nil:
		c.add(unchecked, howToTestConfig(c.there, there), "failed to run %s: %v", there.name, there.err)
	case needsSharedFiles && here.err != nil:
		c.add(unchecked, howToTestConfig(c.here, here), "failed to run %s on %s: %v", here.name, c.here.name, here.err)
	case there.rejection != "" && !needsSharedFiles:
		c.addRejection(c.there, there)
	case here.rejection != "" && (there.rejection != "" || c.namesLaterPath(here.rejection)):
		c.addRejection(c.here, here)
	}
}

func howToTestConfig(m *machine, result configResult) howto.Remedy {
	return howto.Step("Test the configuration manually on "+m.name, howto.On(m.name, result.name))
}

func (c *comparison) addRejection(m *machine, result configResult) {
	if strings.Contains(result.rejection, "Read-only file system") {
		c.add(unchecked, howToTestConfig(m, result), "cannot run %s on %s because the test requires write access: %s",
			result.name, m.name, result.rejection)
		return
	}

	c.add(c.effectOf(need{weight: required}),
		howto.Step("Fix the "+c.r.ID+" configuration on "+m.name+", then test it", howto.On(m.name, result.name)),
		"%s failed on %s: %s", result.name, m.name, result.rejection)
}

// hasSharedConfig reports whether a part of the configuration is on storage that another resource mounts.
func (c *comparison) hasSharedConfig() bool {
	return slices.ContainsFunc(c.needs[placed{c.r.ID, c.here.name}], func(n need) bool {
		isConfig := isConfiguration(n.name) || strings.Contains(n.name, "*")
		return n.kind == aPath && isConfig && c.providersOf(c.here, n.name) != nil
	})
}

var (
	pathInMessage = regexp.MustCompile(`/[\w.@+/-]+`)
	// defaultCertificate is made by httpd-init.service of RHEL, when Apache first starts.
	defaultCertificate = regexp.MustCompile(`^/etc/pki/tls/(certs|private)/localhost\.`)
)

// namesLaterPath reports whether an error is about a path that is mounted or created when the resource starts.
func (c *comparison) namesLaterPath(message string) bool {
	return slices.ContainsFunc(pathInMessage.FindAllString(message, -1), func(name string) bool {
		name = path.Clean(name)
		return c.isProvided(name) || volatilePath.MatchString(name) || defaultCertificate.MatchString(name)
	})
}
