- name: Find the package for this host
  ansible.builtin.set_fact:
    carillon_package: "{{ query('fileglob', carillon_packages ~ '/' ~ pattern) }}"
    carillon_token_folder: "{{ carillon_tokens }}/{{ 'servers' if carillon_is_server else 'agents' }}"
  vars:
    is_debian: "{{ ansible_facts.pkg_mgr == 'apt' }}"
    architecture: "{{ {'x86_64': 'amd64', 'aarch64': 'arm64'}[ansible_facts.architecture] }}"
    pattern: "{{ 'carillon_*_' ~ architecture ~ '.deb' if is_debian else 'carillon-*.' ~ ansible_facts.architecture ~ '.rpm' }}"

- name: Check that there is one package for this host
  ansible.builtin.assert:
    that: carillon_package | length == 1
    fail_msg: "expected one package for this host in {{ carillon_packages }}, but found {{ carillon_package | length }}"
    quiet: true

- name: Check that a new join token doesn't have to be renewed immediately
  ansible.builtin.assert:
    that: carillon_token_days | int > carillon_renew_days | int
    fail_msg: carillon_token_days must be greater than carillon_renew_days
    quiet: true

- name: Find out whether Carillon is running
  ansible.builtin.command: systemctl is-active carillon
  register: carillon_state
  check_mode: false
  changed_when: false
  failed_when: false

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ carillon_package[0] }}"
    dest: "/var/cache/carillon{{ carillon_package[0] | splitext | last }}"
    mode: "0644"
  register: carillon_copy

# In check mode, a new package isn't copied, so the tasks that need it are skipped.
- name: Install and configure Carillon
  when: not (ansible_check_mode and carillon_copy is changed)
  block:
    - name: Install the package
      ansible.builtin.include_tasks: package.yml

    - name: Create or renew the join token
      ansible.builtin.include_tasks: token.yml
      when: not carillon_is_outbound

    # A new package logs text. An older installation keeps JSON, because programs may read its log.
    - name: Find out whether the node logs text
      ansible.builtin.command:
        argv: [grep, -qx, "log-format: text", /etc/carillon/carillon.yml]
      register: carillon_text_log
      check_mode: false
      changed_when: false
      failed_when: false

    - name: Write the configuration
      ansible.builtin.copy:
        dest: /etc/carillon/carillon.yml
        content: "# Managed by Ansible\n{{ carillon_configuration | to_nice_yaml }}"
        owner: root
        group: carillon
        mode: "0640"
      diff: false
      register: carillon_file
      notify: "{{ ['Restart Carillon', 'Wait until the server is ready'] if carillon_state.stdout == 'active' else [] }}"

    - name: Create the folder for settings of the service
      ansible.builtin.file:
        path: /etc/systemd/system/carillon.service.d
        state: directory
        mode: "0755"

    - name: Find out whether the user of the service changes
      ansible.builtin.copy: &user_file
        dest: /etc/systemd/system/carillon.service.d/ansible.conf
        content: "[Service]\nUser={{ carillon_user }}\n"
        mode: "0644"
      register: carillon_planned_unit
      check_mode: true
      diff: false

    # In a restart, systemd would give the data directory to the new user while the node and its keepers still need it.
    - name: Stop the service before its user changes
      ansible.builtin.systemd_service:
        name: carillon
        state: stopped
      when: carillon_planned_unit is changed and carillon_state.stdout == 'active'

    - name: Set the user of the service
      ansible.builtin.copy: *user_file
      register: carillon_unit
      notify: "{{ ['Wait until the server is ready'] if carillon_state.stdout == 'active' else [] }}"

    - name: Start the service
      ansible.builtin.systemd_service:
        name: carillon
        state: started
        enabled: true
        daemon_reload: "{{ carillon_unit is changed }}"
      register: carillon_start

    - name: Apply changed settings
      ansible.builtin.meta: flush_handlers

    - name: Check that the agent works
      ansible.builtin.include_tasks: started.yml
      when:
        - not carillon_is_server and not ansible_check_mode
        - carillon_start is changed or carillon_copy is changed or carillon_file is changed or carillon_unit is changed
