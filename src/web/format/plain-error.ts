/** The method and the URL with which Go's HTTP client begins an error. The host is captured without its credentials. */
const ofCall = /^[A-Z][a-z]+ "https?:\/\/(?:[^/"?#]*@)?([^/"?#]+)[^"]*": (.+)$/;

const callErrors: readonly (readonly [pattern: RegExp, words: (host: string, part: string) => string])[] = [
  [/^dial tcp (\S+): connect: connection refused$/, (_, address) => `connection refused by ${address}`],
  [/^dial tcp \S+: connect: (.+)$/, (host, cause) => `can't connect to ${host}: ${cause}`],
  [/^dial tcp: i\/o timeout$/, (host) => `can't connect to ${host}: timed out`],
  [/^dial tcp: lookup (\S+?)(?: on \S+)?: no such host$/, (_, name) => `the host ${name} was not found in DNS`],
  [/^EOF$/, (host) => `the connection to ${host} was closed without a complete response`],
  [/^http: server gave HTTP response to HTTPS client$/, (host) => `the server at ${host} responded without TLS`],
];

/**
 * Rewords common errors of the network and the system. They are stored in the words of Go, because clients of Dkron's
 * API may match them. Other texts are returned unchanged.
 */
export function plainError(error: string): string {
  const [, host, reason = ''] = ofCall.exec(error) ?? [];
  if (host === undefined) return error.replace(/^chdir (?=.+: )/, "can't use the working directory ");
  for (const [pattern, words] of callErrors) {
    const match = pattern.exec(reason);
    if (match !== null) return words(host, match[1] ?? '');
  }
  return error;
}
