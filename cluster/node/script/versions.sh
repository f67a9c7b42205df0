# Reads the version of the kernel, and of those packages in the arguments that are installed.
file kernel /proc/sys/kernel/osrelease
if has_program dpkg-query && [ -s /var/lib/dpkg/status ]; then
  # shellcheck disable=SC2016 # these variables are dpkg-query's
  run packages timeout 20 dpkg-query -W -f '${db:Status-Status} ${Package} ${Version}\n' "$@"
elif has_program rpm; then
  run packages timeout 20 rpm -q --qf 'installed %{NAME} %{VERSION}-%{RELEASE}\n' "$@"
fi
put end 0 ''
