# Marks the answer as complete.
put end 0 ''
