export const httpLimits = {
  /** Default number of concurrent requests from a node to one host, as in Dkron. */
  httpConnectionsPerHost: 20,
  /**
   * Time limit to connect to an HTTP server. Attempts that hang while a host is down would delay later requests to this
   * host.
   */
  httpConnectMs: 15_000,
  /** Maximum size of HTTP response headers, in bytes. Go allows 10 MB, which no real server needs. */
  httpHeaderBytes: 1 << 20,
  /** Maximum size of a request's headers, in bytes. Tokens may take several kilobytes. */
  requestHeaderBytes: 64 << 10,
  /** Maximum number of clients that receive events. Each takes a few kilobytes. */
  eventConnections: 12_000,
} as const;
