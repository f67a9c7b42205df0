# Prints the end of a unit's log. Arguments: the unit and the number of lines.
journalctl -q -o cat --no-pager -n "$2" _SYSTEMD_UNIT="$1.service" + UNIT="$1.service" + _COMM="$1"
