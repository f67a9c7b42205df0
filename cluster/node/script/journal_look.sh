# Reads one operation from the journal.
# Needs: sections.sh

# journal ID: prints the entry, its log, and where they are: op, done or none.
journal() {
  local where entry
  for where in op 'done'; do
    entry=$JOURNAL/$where/$1
    [ -d "$entry" ] || continue
    put where 0 "$where"
    file op "$entry/op.json"
    file log "$entry/log"
    put end 0 ''
    return
  done
  put where 0 none
  put end 0 ''
}
