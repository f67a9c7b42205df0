# The Ops that shift the majority between two nodes. $name is the id of the node that gets a spare vote, and $n is the
# number of votes that corosync.conf gives to each node.

# read_pair: sets holder_votes and other_votes, which the caller declares. They are empty for a node that is no member.
read_pair() {
  local id votes
  holder_votes='' other_votes=''
  while read -r id votes _; do
    if [ "$id" = "$name" ]; then
      holder_votes=$votes
    elif [[ $id =~ ^[0-9]+$ ]]; then
      other_votes=$votes
    fi
  done < <(timeout 10 corosync-quorumtool -li 2>/dev/null)
}

# op_sparevote: a node that is alone must not get quorum by it, because the admin may have let the other one continue.
op_sparevote() {
  local holder_votes other_votes
  read_pair
  [[ -n $holder_votes && -n $other_votes ]] || return 0
  if [ "$other_votes" != "$n" ]; then
    fail "the other node has $other_votes votes instead of $n, so each node could become quorate on its own (split brain)"
    return
  fi
  run_quietly corosync-quorumtool -n "$name" -v $((n + 1)) || return 1
}

op_dropvote() {
  local holder_votes other_votes deadline=$((SECONDS + 30))
  has_equal_votes || return 0 # the reload that has changed them has also ended the spare vote
  read_pair
  while [[ $holder_votes == $((n + 1)) && -z $other_votes ]]; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      warn "this node keeps its extra vote to stay quorate, because the other node is not a member;" \
        "do not reload or restart corosync on it until the other node is back"
      return 0
    fi
    sleep 0.5
    read_pair
  done
  [[ -n $holder_votes && $other_votes == "$n" ]] || return 0
  run_quietly corosync-quorumtool -n "$name" -v "$n" || return 1
  run_quietly corosync-quorumtool -e $((2 * n)) || return 1
}

has_equal_votes() { # reports whether corosync runs with a nodelist of two nodes that have $n votes each
  timeout 10 corosync-cmapctl nodelist.node. 2>/dev/null | awk -v each="$n" '
    { split($1, key, "."); if (!(key[3] in votes)) votes[key[3]] = 1 }
    key[4] == "quorum_votes" { votes[key[3]] = $NF }
    END { exit !(votes[0] == each && votes[1] == each && !(2 in votes)) }'
}
