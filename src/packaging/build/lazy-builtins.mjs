/** Our named imports, and Commander's of `child_process`. The bundle only ever reads properties of these variables. */
const loading =
  /^(\s*(?:let node_\w+|const childProcess) = )(require\("node:(?:child_process|crypto|fs\/promises|tls|zlib)"\));/gm;

/**
 * A plugin for rolldown that loads large modules of Node.js at their first use. Most commands import them, but only need
 * them for HTTPS or for compressed files.
 */
export const lazyBuiltins = {
  name: 'lazy-builtins',
  renderChunk: (code) => code.replace(loading, '$1new Proxy({}, { get: (_, name) => $2[name] });'),
};
