# Prints the name that the machine has for itself.
uname -n
