# Calls the function that the arguments name.
"$@"
