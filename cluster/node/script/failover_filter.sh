# Filters for text that may hold passwords: the CIB, units, agents and configuration files. They let through only what has
# the form of a path or an address, and the values of a few known names.

# WORDS has the functions that the filters share.
#   words(TEXT)         its paths and addresses. ">" marks a path that is written, and "+" one that is created. "@" marks an interface
#   value(NAME, TEXT)   the same for a parameter, or all of it if it names a user, a host, an interface or the like
#   add_to_sums(TEXT)   updates two checksums, of which the second leaves out this node's name and addresses. With 16
#                       bits, they tell a difference and cannot confirm a guessed password
# shellcheck disable=SC2016 # it is awk
WORDS='
function is_secret(label) {
  return label ~ /pass|pw|secret|token|key|cred|auth|community|^-p$/
}
function is_output(label) {
  return label ~ /pid|log|lock|sock|stat[eu]|te?mp([^l]|$)|cache|output|htmlfile|dump|lease|>/ && label !~ /conf|bin|block|login|catalog/
}
function words(text,    count, parts, i, word, label, found, command, creates) {
  gsub(/:\/\/[^ ]*@/, "://", text)
  gsub(/>+/, " > ", text)
  gsub(/[;|&]+/, " ; ", text)
  count = split(text, parts, /[ \t,="\047()<]+/)
  for (i = 1; i <= count; i++) {
    word = parts[i]
    label = parts[i - 1] ~ /^\// ? "" : tolower(parts[i - 1])
    if (word ~ /^\// && word !~ /^\/dev\//) sub(/:.*/, "", word)
    if (is_secret(label) && word !~ /^\/(etc|usr|opt|srv|var|run|home|root|mnt)\// && !(command && label == "-p")) continue
    if (word == "-d" && command ~ /install$/) command = "mkdir"
    creates = command ~ /(install|ln|cp|mount)$/ ? parts[i + 1] ~ /^[;>2]?$/ : command != ""
    if (word == ";") command = ""
    else if (word ~ /(^|bin\/)(mkdir|touch|install|rm|tee|ln|cp|mount|mknod)$/) command = word
    else if (word ~ /^\/[A-Za-z0-9_.][-A-Za-z0-9_.@+:*\/]*$/) found = found " " (creates ? "+" : is_output(label) ? ">" : "") word
    else if (label ~ /^-*(bridge|interface|iface)$/ && word ~ /^[a-z][-a-z0-9_.]*$/) found = found " @" word
    else if (word !~ /[0-9]\/[0-9]+$/ && match(word, /[0-9]+\.[0-9]+\.[0-9]+\.[0-9]+/)) found = found " " substr(word, RSTART, RLENGTH)
  }
  return substr(found, 2)
}
function value(name, text) {
  name = tolower(name)
  if (is_secret(name) || text ~ /^\// || text !~ /^(UUID=|LABEL=)?[-A-Za-z0-9_.:\/ ]*$/) {
    return name == "device" && text ~ /^\/\/[-A-Za-z0-9_.\/]*$/ ? text : words(name "=" text)
  }
  if (name ~ /(user|group|owner|dba|nic|iface|interface|device|port|portal|host|server|binary|binfile)$/) return text
  if (name ~ /^(ip|ipv6addr|cidr_netmask|name|host_list|multiplier|fstype|vgname|volgrpname|two_node_mode|image|allow_pull)$/) return text
  return words(name "=" text)
}
function attribute(line, name) {
  if (!match(line, "[ \t]" name "=\"[^\"]*\"")) return ""
  return substr(line, RSTART + length(name) + 3, RLENGTH - length(name) - 4)
}
function checksum(sum, text,    i) {
  for (i = length(text); i > 0; i--) sum = (sum * 131 + codes[substr(text, i, 1)]) % 65521
  return sum
}
function add_to_sums(text,    word, labels) {
  while (match(text, /[A-Za-z0-9][-A-Za-z0-9.]*|[^ \t]/)) {
    word = substr(text, RSTART, RLENGTH)
    text = substr(text, RSTART + RLENGTH)
    exact = checksum(exact, word)
    split(word, labels, ".")
    neutral = checksum(neutral, (word in own) || (labels[1] in own) ? "self" : word)
  }
}
BEGIN {
  for (i = 1; i < 256; i++) codes[sprintf("%c", i)] = i
  for (i = split(ENVIRON["OWN_NAMES"], names, " "); i > 0; i--) own[names[i]] = 1
}'

# filter_cib: of the status, only the attributes and the failed probes stay. cibadmin prints one element on each line.
filter_cib() {
  awk "$WORDS"'
    /<!--/, /-->/ { next }
    /<(alerts|acls)>/, /<\/(alerts|acls)>/ { next }
    /<lrm_rsc_op / && attribute($0, "operation_key") ~ /_monitor_0$/ && attribute($0, "rc-code") !~ /^[078]$/ {
      lines[++count] = "<lrm_rsc_op id=\"" attribute($0, "id") "\" operation=\"monitor\" rc-code=\"" attribute($0, "rc-code") \
        "\" op-status=\"" attribute($0, "op-status") "\"/>"
    }
    /<\/?lrm/ || !/^[ \t]*</ { next }
    /<(primitive|template) .*class="stonith".*[^\/]>$/, /<\/(primitive|template)>/ { next }
    {
      gsub(/ (description|options|run-command)="[^"]*"/, "")
      lines[++count] = $0
      in_rules[attribute($0, "attribute")] = in_rules[attribute($0, "score-attribute")] = 1
    }
    END {
      for (n = 1; n <= count; n++) {
        line = lines[n]
        if (line ~ /<\/?resources>/) in_resources = line !~ /<\//
        if (line ~ /<nvpair / && (text = attribute(line, "value")) != "") {
          name = attribute(line, "name")
          is_kept = name ~ /^(fail-count-.*|migration-threshold|on-fail|start-failure-is-fatal|symmetric-cluster|promotable|ordered)$/
          if (!is_kept && (in_resources || !(name in in_rules))) {
            gsub(/&gt;/, ">", text)
            gsub(/&[#a-z0-9]+;/, " ", text)
            text = in_resources ? value(name, text) : ""
          }
          line = "<nvpair id=\"" attribute(line, "id") "\" name=\"" name "\" value=\"" text "\"" (line ~ /\/>$/ ? "/>" : ">")
        }
        print line
      }
    }'
}

# filter_agent FILE: reads the metadata of an agent, and prints its defaults. From the file come the programs that it always
# checks for, and the parameters whose paths it creates.
filter_agent() {
  AGENT=$1 awk "$WORDS"'
    BEGIN { RS = "<" }
    { gsub(/\n/, " ") }
    /^parameter / { name = attribute($0, "name") }
    /^content / && (text = value(name, attribute($0, "default"))) != "" { print "default", name, text }
    END {
      RS = "\n"
      while ((getline <ENVIRON["AGENT"]) > 0) {
        gsub(/["{}]/, "")
        if (/^(\t| ? ? ? ?)check_binary +\$?[-A-Za-z0-9_.\/]+ *$/) print "program", ($2 ~ /^\$/ ? tolower(substr($2, 2)) : $2)
        if (match($0, /((mkdir|touch)( -[a-z]+)* |>>? ?)\$OCF_RESKEY_[A-Za-z0-9_]+( |;|$)/)) {
          name = substr($0, RSTART, RLENGTH)
          gsub(/.*OCF_RESKEY_|[ ;]/, "", name)
          if (name !~ /conf/) print "creates", name
        }
      }
    }'
}

# filter_units: reads systemctl show. That cannot print conditions, so they come from the files of the unit.
filter_units() {
  awk -F= "$WORDS"'
    function end_unit() {
      print "Sums=" exact + 0, neutral + 0 "\n"
      exact = neutral = 0
    }
    $0 == "" { end_unit(); next }
    /^Exec/ {
      if (/ ignore_errors=yes /) $1 = "Optional"
      sub(/ ; ignore_errors[= ].*/, "")
      add_to_sums($0)
      if (/^Exec/ && match($0, /path=[^;]* ;/)) print "Program=" substr($0, RSTART + 5, RLENGTH - 7)
      name = /^Exec/ ? "Arguments=" : "Optional="
      sub(/^[^;]*; argv\[\][= ]/, "")
      print name words($0)
      next
    }
    $1 == "Environment" || $1 == "What" {
      add_to_sums($0)
      print "Arguments=" words($0)
      next
    }
    $1 == "FragmentPath" || $1 == "DropInPaths" {
      count = split($2, files, " ")
      for (n = 1; n <= count; n++) {
        while (files[n] !~ /clusterctl-upgrade/ && (getline line <files[n]) > 0) {
          if (line ~ /^(Condition|Assert)[A-Za-z]*=/ && line !~ /^[A-Za-z]*Environment=/) print "Condition=" line
          else if (files[n] ~ /^\/etc\// && line ~ /^[A-Z]/ && line !~ /^(Description|Documentation|Exec|Environment|WantedBy)/) add_to_sums(line)
        }
        close(files[n])
      }
    }
    { print }
    END { end_unit() }'
}

# filter_files: reads names of files. It prints what each mentions, whether it speaks of a quorum, and its checksums.
filter_files() {
  awk -v OFS='\t' "$WORDS"'
    {
      file = folder = $0
      sub(/(conf\/)?[^\/]*$/, "", folder)
      exact = neutral = size = 0
      while ((status = getline <file) > 0 && (size += length($0) + 1) < 262144) {
        if (size == length($0) + 1) sub(/^#!/, "")
        sub(/(^|[ \t])#.*|^[ \t]*(;|\/\/).*/, "")
        add_to_sums($0)
        if (/pc\.(weight|ignore_sb|ignore_quorum)/) print "mention", file, "weights"
        else if (/^[ \t]*(quorum|raft)[ \t=:]/ && !/off/) print "mention", file, "quorum"
        if (match($0, /<source (network|pool)=["\047][-A-Za-z0-9_.]+/)) { # libvirt has a file for each that is active
          split(substr($0, RSTART, RLENGTH), source, /["\047]/)
          print "mention", file, "/run/libvirt/" (source[1] ~ /pool/ ? "storage/" : "network/") source[2] ".xml"
        }
        if (tolower($1) ~ /^!?include/) {
          gsub(/["\047;=]/, " ")
          $0 = ($2 ~ /^\// ? "" : folder) $2 ($1 ~ /dir$/ || $2 ~ /\/$/ ? "/*" : "")
          gsub(/\/\/+/, "/")
        }
        count = split(words($0), mentions, " ")
        for (n = 1; n <= count; n++) print "mention", file, mentions[n]
      }
      close(file)
      if (status < 0) exit 1
      print "sums", file, exact " " neutral
    }'
}
