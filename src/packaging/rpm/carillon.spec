# `npm run package` replaces the words in capital letters. The files in TREE are complete, so nothing is compiled here.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none

Name: carillon
Version: VERSION
Release: 1
Summary: Distributed job scheduler
License: Unspecified
AutoReqProv: no
Requires: libc.so.6(GLIBC_MINIMUM)(64bit), libstdc++.so.6()(64bit), libgcc_s.so.1()(64bit)
Requires(pre): /usr/sbin/useradd, /usr/bin/getent
Requires: coreutils, grep, sed

%description
Runs jobs on a schedule, on one machine or on a cluster, and keeps running
them when machines fail. Replaces Dkron, with the same API.

%install
cp -a 'TREE/.' %{buildroot}

%pre
if ! getent passwd carillon >/dev/null; then
  useradd --system --user-group --home-dir /var/lib/carillon-jobs --shell /sbin/nologin carillon
fi

%post
if [ "$1" -eq 1 ]; then
  sh /usr/share/carillon/package-steps job-directory
fi

%postun
if [ "$1" -eq 0 ]; then
  rm -f /etc/systemd/system/carillon.service.d/10-job-directory.conf
fi

%preun
if [ "$1" -eq 0 ]; then
  if [ -d /run/systemd/system ]; then
    systemctl --quiet disable --now carillon
  fi
  sh /usr/share/carillon/package-steps deactivate
  sh /usr/share/carillon/package-steps warn-of-crontabs
fi

%posttrans
# At this point, the files of the old version have been removed. The service is only started if it was running before. A
# scheduler runs commands, so users first decide who can access it, and then start it.
sh /usr/share/carillon/package-steps activate || exit
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  if systemctl --quiet is-active carillon; then
    sh /usr/share/carillon/package-steps restart
  fi
fi

%files
%defattr(-, root, root)
/usr/bin/carillon
/usr/lib/carillon
/usr/lib/systemd/system/carillon-keepers.service
/usr/lib/systemd/system/carillon.service
/usr/share/bash-completion/completions/carillon
/usr/share/carillon
/usr/share/fish/vendor_completions.d/carillon.fish
/usr/share/man/man1/carillon.1.gz
/usr/share/zsh/site-functions/_carillon
%dir /etc/carillon
# The file may contain keys and passwords.
%config(noreplace) %attr(640, root, carillon) /etc/carillon/carillon.yml
