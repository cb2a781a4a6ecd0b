- name: Restart Carillon
  ansible.builtin.systemd_service:
    name: carillon
    state: restarted
    daemon_reload: true

- name: Wait until the new version runs
  ansible.builtin.script: await-version.sh
  changed_when: false
  when: not ansible_check_mode

# A new cluster is only ready when all its servers have been started, so this doesn't happen after the first start.
- name: Wait until the server is ready
  ansible.builtin.uri:
    url: "{{ carillon_health_url }}"
  register: carillon_health
  until: carillon_health.status == 200
  retries: 300
  delay: 1
  when: carillon_is_server and not ansible_check_mode
