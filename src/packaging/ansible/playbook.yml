# Servers are changed one after the other, so that the cluster keeps working.
- name: Set up the servers of the cluster
  hosts: carillon_servers
  serial: 1
  become: true
  roles: [carillon]

- name: Set up the agents
  hosts: carillon_agents
  become: true
  roles: [carillon]
