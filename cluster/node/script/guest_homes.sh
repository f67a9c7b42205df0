# The Op that removes nodes from the receipts of guests, after those nodes have left the cluster.
# Needs: guest_receipts.sh guest_state.sh pve.sh

op_forgethomes() {
  local ids guest homes files
  ids=$(tr ' ' '\n' <<<"$name" | grep -xE '[0-9]+' | paste -s -d '|')
  [ -e "$RECEIPTS" ] || return 0
  op_writable || return 1
  timeout -s KILL 60 find "$RECEIPTS" -regextype posix-extended -regex ".*/(recovered|job|volumes)-($ids)-[^/]*" -delete || return 1 # see lost_ops.sh
  files=$(timeout -s KILL 60 grep -rlE "[ ,]($ids)(,[0-9]+)*\$" "$RECEIPTS")
  [ "$?" -le 1 ] || fail "cannot read $RECEIPTS (see systemctl status pve-cluster)" || return
  for guest in $(list_guests_in - <<<"${files//"$RECEIPTS/"/}"); do
    read_guest "$guest" || return 1
    homes=$(tr , '\n' <<<"$receipt_homes" | grep -vxE "$ids" | paste -s -d ,)
    if [ -z "$homes" ] || { is_listed "${receipt_homes%%,*}" "$name" && ! is_listed "$guest" "$name"; }; then
      drop_receipt "$guest" || return 1
    else
      guest_identity=$receipt_identity write_receipt "$guest" "$receipt_places" "$receipt_state" "$homes" "$receipt_since" || return 1
    fi
  done
}
