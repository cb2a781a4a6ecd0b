# Folder on the control node with the packages of one version, from `npm run package`.
carillon_packages: "{{ playbook_dir }}/packages"

# Folder on the control node for the certificate authority and the join tokens. Keep it secret, and keep it between runs.
carillon_tokens: "{{ playbook_dir }}/tokens"
# Command on the control node that creates join tokens.
carillon_command: carillon
# Join tokens are valid for this number of days. They are renewed when fewer than `carillon_renew_days` are left.
carillon_token_days: 365
carillon_renew_days: 60

# An agent with one or more URLs is an outbound agent. It needs the token of `carillon nodes add` for its first start.
carillon_connect: []
carillon_register: ""
# After a start, the role fails if such an agent hasn't connected within this number of seconds.
carillon_connect_seconds: 60

# User of the service, and of the jobs without a user. To run jobs as other users, set it to root.
carillon_user: carillon

# Keys of the configuration file, such as `mail-host`. They take precedence over those that the role sets.
carillon_settings: {}

# Checked after a server was restarted.
carillon_health_url: http://127.0.0.1:8080/health/ready
