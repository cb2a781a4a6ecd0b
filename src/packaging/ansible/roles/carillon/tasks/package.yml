- name: Install the Debian package
  ansible.builtin.apt:
    deb: "{{ carillon_copy.dest }}"
    allow_downgrade: true
  when: ansible_facts.pkg_mgr == 'apt'
  notify: &wait "{{ ['Wait until the new version runs', 'Wait until the server is ready'] if carillon_state.stdout == 'active' else [] }}"

# The module `dnf` needs the system's own Python, which is too old for ansible-core 2.17 and later on RHEL 8.
- name: Install the RPM package
  when: ansible_facts.pkg_mgr != 'apt'
  block:
    - name: Read the version of the package
      ansible.builtin.command:
        argv: [rpm, --query, --package, --nosignature, "{{ carillon_copy.dest }}"]
      register: carillon_wanted
      check_mode: false
      changed_when: false

    - name: Read the installed version
      ansible.builtin.command: rpm --query carillon
      register: carillon_installed
      check_mode: false
      changed_when: false
      failed_when: false

    # For a file, `install` also upgrades and downgrades.
    - name: Install this version
      ansible.builtin.command:
        argv: [dnf, install, --assumeyes, --nogpgcheck, "{{ carillon_copy.dest }}"]
      when: carillon_installed.stdout != carillon_wanted.stdout
      changed_when: true
      notify: *wait
