// Which tests run when. This only depends on the folder of a file and on the marks in its name, such as `slow` in
// `threads.slow.test.ts`. docs/internals/testing.md describes the tiers and the marks.

const knownMarks = /** @type {const} */ (['slow', 'smoke', 'cluster', 'guarantee', 'rotation', 'load']);
const marksAndExtension = new RegExp(`(?:\\.(?:${knownMarks.join('|')}))*\\.test\\.ts$`);

/**
 * Returns the path without marks and extension, which stays the same when the file moves to another tier.
 *
 * @param {string} file
 */
export const stemOf = (file) => file.replace(marksAndExtension, '');

/**
 * @param {string} file
 * @param {readonly (typeof knownMarks)[number][]} marks
 */
export const hasMark = (file, ...marks) => marks.some((mark) => file.slice(stemOf(file).length).includes(`.${mark}.`));

/**
 * @param {string} file
 * @param {readonly string[]} folders
 */
const isIn = (file, ...folders) => folders.some((folder) => file.startsWith(`test/${folder}/`));

/** @param {string} file */
const isSimulation = (file) => isIn(file, 'simulation');

/** @param {string} file */
const usesNodes = (file) => isIn(file, 'cluster', 'api') || hasMark(file, 'cluster');

/** @param {string} file */
const usesBrowser = (file) => isIn(file, 'web');

/**
 * Whether the file uses real nodes, servers or a browser, which can miss a deadline on a busy machine. A unit test that
 * starts a process is still a unit test.
 *
 * @param {string} file
 */
export const usesRealProcesses = (file) => usesNodes(file) || usesBrowser(file);

/** @param {string} file */
function isFast(file) {
  if (hasMark(file, 'smoke')) return true;
  if (isSimulation(file) || usesRealProcesses(file)) return false;
  return !hasMark(file, 'slow', 'rotation');
}

/**
 * The later parts of `.ci/run` run the files that its first part leaves out.
 *
 * @param {string} file
 */
const isInFirstPartOfCi = (file) => isFast(file) || !hasMark(file, 'guarantee', 'rotation', 'load');

/** The tests below these paths need no programs of Linux, so they also run on Windows. */
const portablePaths = [
  'test/unit/src/common/',
  'test/unit/src/encoding/',
  'test/unit/src/platform/windows/',
  'test/unit/src/security/',
  'test/unit/actors/membership/',
  'test/unit/actors/scheduler/',
  'test/unit/actors/executor/journal',
  'test/cluster/windows.',
];

/** @param {string} file */
const isPortable = (file) => portablePaths.some((path) => file.startsWith(path));

/**
 * @typedef {object} Tier
 * @property {(file: string) => boolean} includes
 * @property {boolean} isSample Whether its files leave out their long cases, see `test/support/sample.ts`.
 * @property {boolean} hasChecks Whether it also checks the types, the format and the lint rules.
 */

/** @satisfies {Readonly<Record<string, Tier>>} */
export const tiers = {
  fast: { includes: isFast, isSample: true, hasChecks: true },
  sim: { includes: isSimulation, isSample: false, hasChecks: false },
  cluster: { includes: usesNodes, isSample: false, hasChecks: false },
  web: { includes: usesBrowser, isSample: false, hasChecks: false },
  full: { includes: () => true, isSample: false, hasChecks: true },
  ci: { includes: isInFirstPartOfCi, isSample: true, hasChecks: true },
  portable: { includes: isPortable, isSample: false, hasChecks: false },
};
