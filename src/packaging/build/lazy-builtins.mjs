/**
 * Our named imports, and Commander's of `child_process`. The bundle only ever reads properties of these variables. A default
 * import is left alone: the next statement copies its properties.
 */
const loading =
  /^(\s*(?:let node_\w+|const childProcess) = )(require\("node:(?:child_process|crypto|fs\/promises|https?|tls|zlib)"\));(?!\s*node_\w+ = )/gm;

/**
 * A plugin for rolldown that loads large modules of Node.js at their first use. Most commands and threads import them, but
 * only need them for TLS, for compressed files or to start a program. They are part of Node.js, so no upgrade replaces them.
 */
export const lazyBuiltins = {
  name: 'lazy-builtins',
  // undici's client for HTTP/2 reads `node:http2` as soon as it is evaluated.
  transform: {
    filter: { id: /[\\/]undici[\\/]lib[\\/]dispatcher[\\/]client\.js$/ },
    handler: (code) => code.replace(/require\('\.\/client-h2\.js'\)/, '(client, socket) => $&(client, socket)'),
  },
  renderChunk: (code) =>
    code.replace(loading, '$1new Proxy({}, { get: (found, name) => (found[name] ??= $2[name]) });'),
};
