# systemd reports a start before the node has read its configuration, or has registered. A node that stops for such a
# reason isn't restarted. The log only contains the connection with the levels `info` and `debug`.
- name: Wait until the agent has started
  ansible.builtin.shell: |
    log() { journalctl --quiet --output=cat "_SYSTEMD_INVOCATION_ID=$(systemctl show --property=InvocationID --value carillon)"; }
    for second in $(seq {{ seconds }}); do
      systemctl --quiet is-active carillon || break
      if log | grep -q 'connected to the server'; then exit 0; fi
      sleep 1
    done
    {{ 'false' if needs_connection else 'systemctl --quiet is-active carillon' }} && exit 0
    journalctl --quiet --output=cat --unit=carillon --lines=10 >&2
    exit 1
  changed_when: false
  vars:
    needs_connection: "{{ carillon_is_outbound and carillon_settings['log-level'] | default('info') in ['info', 'debug'] }}"
    seconds: "{{ carillon_connect_seconds if needs_connection else 5 }}"
