#!/bin/sh
# The package doesn't wait for the restart, so the old node may still be running, and would pass the health check.
property() { systemctl show --property="$1" --value carillon; }
current=$(readlink /usr/lib/carillon/versions/current)
while property Job | grep -q '[1-9]'; do sleep 1; done
for _ in $(seq 60); do
  if grep -qsF "/versions/$current/" "/proc/$(property MainPID)/cmdline"; then exit 0; fi
  sleep 1
done
echo 'The service does not run the installed version. If policy-rc.d forbids restarts, run: systemctl restart carillon' >&2
journalctl --quiet --output=cat --unit=carillon --lines=10 >&2
exit 1
