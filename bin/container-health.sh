#!/bin/bash
# The health check of the container image: succeeds if the API responds with 200 at the path $1, by default /health.
# It finds the API by the variables of the container, because it can't see the flags of the node.

# An agent has no API, and is healthy as long as it runs.
[ -e carillon.data/ran-as-agent ] && exit 0

path=${1:-/health}
address=${CARILLON_HTTP_ADDR:-${DKRON_HTTP_ADDR:-:8080}}
port=${address##*:}
host=${address%:*}
host=${host//[][]/}
host=${host:-127.0.0.1}

# Starting Node.js takes more CPU time than an idle server needs between two checks, so it is only used for HTTPS. The
# certificate isn't verified, because it may be for any host name.
if [ -n "${CARILLON_CERT_FILE-}${DKRON_CERT_FILE-}" ]; then
  exec node -e '
    const [, host, port, path] = process.argv;
    const request = require("node:https").get({ host, port, path, rejectUnauthorized: false });
    request.on("response", ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1));
  ' "$host" "$port" "$path"
fi

# If the server closes the connection early, the exit code must still be 1.
trap '' PIPE
exec 3<>"/dev/tcp/$host/$port" || exit 1
printf 'GET %s HTTP/1.1\r\nHost: localhost:%s\r\nConnection: close\r\n\r\n' "$path" "$port" >&3
# Older engines don't end a check that has timed out.
read -r -t 10 _ status _ <&3
[ "$status" = 200 ]
