# Prints a file. Argument: its path.
cat "$1"
