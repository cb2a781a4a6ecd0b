carillon_servers: "{{ groups['carillon_servers'] | default([]) }}"
carillon_is_server: "{{ inventory_hostname in carillon_servers }}"
carillon_is_outbound: "{{ not carillon_is_server and carillon_connect | length > 0 }}"

carillon_outbound_keys:
  connect: "{{ [carillon_connect] | flatten }}"
  register: "{{ carillon_register }}"
carillon_gossip_keys:
  bind-addr: "{{ carillon_address }}"
  join-token-file: /etc/carillon/node.join
  retry-join: "{{ carillon_servers | map('extract', hostvars, 'carillon_address') | list }}"
carillon_server_keys:
  bootstrap-expect: "{{ carillon_servers | length }}"

# The contents of the configuration file. `lookup` only evaluates the keys that this node needs.
carillon_configuration: >-
  {{ {'server': carillon_is_server, 'node-name': inventory_hostname} | combine(
    lookup('vars', 'carillon_outbound_keys' if carillon_is_outbound else 'carillon_gossip_keys'),
    carillon_server_keys if carillon_is_server else {},
    {'log-format': 'text'} if carillon_text_log.rc | default(1) == 0 else {},
    carillon_settings) }}
