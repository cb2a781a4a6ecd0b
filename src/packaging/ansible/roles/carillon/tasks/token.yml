# The tokens are created on the control node, because the certificate authority must not be on the nodes.
- name: Create the folder for join tokens
  ansible.builtin.file:
    path: "{{ carillon_token_folder }}"
    state: directory
    mode: "0700"
  delegate_to: localhost
  become: false

- name: Check whether the join token is valid long enough
  ansible.builtin.command: >-
    openssl x509 -noout -in {{ (carillon_token_folder ~ '/' ~ inventory_hostname ~ '.join') | quote }}
    -checkend {{ carillon_renew_days | int * 86400 }}
  register: carillon_expiry
  delegate_to: localhost
  become: false
  check_mode: false
  changed_when: false
  # 1: the token doesn't exist, or expires too soon.
  failed_when: carillon_expiry.rc not in [0, 1]

- name: Create a join token
  ansible.builtin.command:
    argv:
      - "{{ carillon_command }}"
      - certs
      - "{{ 'server' if carillon_is_server else 'agent' }}"
      - --dir=../authority
      - "--days={{ carillon_token_days }}"
      - "{{ inventory_hostname }}"
    chdir: "{{ carillon_token_folder }}"
  delegate_to: localhost
  become: false
  when: carillon_expiry.rc == 1
  # The first token also creates the certificate authority.
  throttle: 1

# The node loads the new token without a restart. In check mode, there is no new token yet, so any different text is used
# to report the change.
- name: Copy the join token
  ansible.builtin.copy:
    dest: /etc/carillon/node.join
    content: "{{ 'new' if ansible_check_mode and carillon_expiry.rc == 1 else lookup('file', token, rstrip=false) }}"
    owner: root
    group: carillon
    mode: "0640"
  diff: false
  no_log: true
  vars:
    token: "{{ carillon_token_folder }}/{{ inventory_hostname }}.join"
