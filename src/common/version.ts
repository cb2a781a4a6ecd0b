/**
 * The version in package.json (checked by a test). For builds between releases, `src/packaging/build/version.mjs` adds the number of
 * commits since then to its last part.
 */
export const version = '0.14.0';
/** The commit this was built from. The build replaces this value. */
export const commit = 'unknown';
/**
 * The oldest release that can open a data directory written by this one. It is stored in the data directory. When a
 * release changes the data in a way that the previous release can't read, set this to the new `version`.
 */
export const oldestCompatibleRelease = '0.14.0';
/**
 * The oldest release whose nodes can belong to the same cluster as nodes of this one.
 * Nodes of older releases are refused. `oldestLevel` in `src/state/machine/command-levels.ts` is its command level.
 */
export const oldestClusterRelease = '0.13.0';
/** Code name of this release line, shown by `carillon version`. */
export const codename = 'Bourdon';
/**
 * Gossip protocol versions for `carillon version`: the one in use and the oldest supported one. These are Dkron's
 * numbers.
 */
export const agentProtocol = { speaks: 5, understandsBackTo: 2 } as const;
