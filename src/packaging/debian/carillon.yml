# The Carillon node of this machine. Each flag of `carillon agent` is a key here, without its dashes; `man carillon` lists them.
# After a change: systemctl restart carillon

# false: an agent, which only runs jobs. It needs the URL and the token that `carillon nodes add` prints, or `retry-join`.
server: true
# connect: https://jobs.example.com
# register: TOKEN

# `json` is for programs that collect the log.
log-format: text

# Only this machine reaches the node, unless these say otherwise. A cluster also needs a token of `carillon certs` for each node.
# http-addr: ":8080"
# bind-addr: 10.0.0.1
# join-token-file: /etc/carillon/s1.join
# bootstrap-expect: 3
# retry-join: [10.0.0.1, 10.0.0.2, 10.0.0.3]
