/** Errors of programs that could not connect to a server. */
const noConnection =
  /\bconnection (?:to \S+ )?(?:refused|timed out)|\b(?:can't|couldn't|cannot|could not|unable to|failed to) connect\b|\bE(?:CONNREFUSED|TIMEDOUT|HOSTUNREACH)\b|no route to host|i\/o timeout|timeout expired|the database system is (?:starting up|shutting down|in recovery mode)/i;

/**
 * Finds the server in texts such as `to db-4:5432`, `at "db-4" (10.0.0.4), port 5432` and `host db-4 port 22`. Without one
 * of these words, the text could be a position in a source file, such as `main.go:42`.
 */
const address =
  /\b(?:to|at|on|tcp|host|ECONNREFUSED|ETIMEDOUT|EHOSTUNREACH)[ =]["'`]?([\w.-]+)["'`]?(?: \([^)]{1,50}\))?(?::|,? port[ =])(\d{1,5})\b/i;
const hostInQuotes = /\b(?:at|on) ["'`]([\w.-]+)["'`]/i;

/**
 * Returns the server to which a program could not connect, such as `db-4:5432`. Undefined if the line doesn't reveal it.
 * Each program describes the same outage of a database in different words.
 */
export function unreachableServer(line: string): string | undefined {
  if (!noConnection.test(line)) return undefined;
  const [, host = hostInQuotes.exec(line)?.[1], port] = address.exec(line) ?? [];
  return host === undefined ? undefined : [host.toLowerCase(), ...(port === undefined ? [] : [port])].join(':');
}
