// What `npm run campaign release` runs, and when an item has passed.
import { withShippedServer } from '../runner/ci-items.mjs';
import { mutantNames, testFiles } from '../runner/test-files.mjs';
import { stemOf } from '../runner/tiers.mjs';

/** The campaigns with their options, and the test files in which nothing runs without them. */
export const filesOfCampaigns = {
  disasters: ['test/cluster/disasters'],
  docker: ['test/cluster/docker'],
  host: ['test/cluster/host'],
  kubernetes: ['test/cluster/kubernetes'],
  'kubernetes-faults': ['test/cluster/kubernetes-faults'],
  pages: ['test/web/tour'],
  upgrade: ['test/cluster/upgrade', 'test/simulation/previous-release'],
  'year --upgrade': ['test/cluster/year-upgrade'],
};

/**
 * @typedef {object} Item
 * @property {string} name
 * @property {string} command A line for the shell. It may write the rows of `npm test` to the file `$REPORT`.
 */

/** @returns {readonly Item[]} */
export function releaseItems() {
  const inCampaigns = Object.values(filesOfCampaigns).flat();
  const files = testFiles().filter((file) => !inCampaigns.includes(stemOf(file)));
  const campaign = 'node test/campaigns/main.mjs';
  return [
    { name: 'checks', command: 'npm run typecheck && npm run lint -- --error-on-warnings' },
    // Without the variable, the installation from a git URL isn't tested.
    ...files.map((name) => ({ name, command: `INSTALL=git node test/runner/main.mjs --report "$REPORT" ${name}` })),
    ...mutantNames().map((name) => ({ name: `mutant ${name}`, command: `${campaign} sim-mutants --only ${name}` })),
    { name: 'shipped HTTP server', command: withShippedServer.join(' ') },
    { name: 'packages', command: 'npm run package && npm run package:try' },
    ...Object.keys(filesOfCampaigns).map((name) => ({ name: `campaign ${name}`, command: `${campaign} ${name}` })),
  ];
}

/**
 * Returns why an item hasn't passed. Null if it has. `rows` is null unless the item has written a report.
 *
 * @param {number} status
 * @param {string} output
 * @param {readonly { passed: number, needed: readonly string[] }[] | null} rows
 */
export function findObjection(status, output, rows) {
  const needed = new Set(rows?.flatMap((row) => row.needed));
  if (needed.size > 0) return `tests were skipped, because they need ${[...needed].join(', ')}`;
  if (rows?.every(({ passed }) => passed === 0)) return 'no test has passed';
  if (status !== 0) return `exit code ${status}`;
  // `npm run package` and Vitest also succeed if they have skipped their work.
  const [skipped = null] = /(?<=^carillon: )skipped .*|(?<=^ *)Tests +\d+ skipped.*/m.exec(output) ?? [];
  return skipped;
}
