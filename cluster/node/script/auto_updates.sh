# Reads whether packages are updated automatically, and which are exempt. doctor sends it after doctor.sh.

is_timer_enabled() { # TIMER
  [ -L "/etc/systemd/system/timers.target.wants/$1.timer" ]
}

if has_program unattended-upgrade && is_timer_enabled apt-daily-upgrade; then
  run updates:apt apt-config dump APT::Periodic Unattended-Upgrade::Package-Blacklist
  run updates:held apt-mark showhold
fi
if is_timer_enabled dnf-automatic-install; then
  put updates:dnf-installs 0 ''
fi
if is_timer_enabled dnf-automatic-install || is_timer_enabled dnf-automatic || is_timer_enabled dnf5-automatic; then
  put updates:dnf 0 "$(grep -hsE '^(apply_updates|exclude)' /etc/dnf/dnf.conf /etc/dnf/automatic.conf)"
fi
if is_timer_enabled os-update; then
  put updates:zypper 0 "$(grep -hs '^solvable_name:' /etc/zypp/locks)"
fi
