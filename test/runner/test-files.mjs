// Which tests run when. All paths are relative to the repository.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('../..', import.meta.url));
export const mutantFolder = 'test/simulation/mutants';

const filesIn = (folder, names) => names.map((name) => `${folder}/${name}.test.ts`);

/**
 * The tests below these paths use real nodes, servers or a browser, which can miss a deadline on a busy machine. Only
 * they may be run again. A unit test that starts a process is still a unit test.
 */
export const withRealProcesses = [
  'test/api/',
  'test/cluster/',
  'test/conformance/dkron/golden.test.ts',
  'test/conformance/dkron/processor-plugin.test.ts',
  'test/conformance/etcd.test.ts',
  'test/web/',
];

/** The tests of the guarantees with real processes that `npm test` leaves out. `.ci/run` always runs them. */
export const guarantees = filesIn('test/cluster', [
  // The longest come first, so that none of them runs alone at the end.
  'windows',
  'kills',
  'keeper',
  'released-data',
  'recover',
  'linearizability',
  'crash',
  'year',
  'damage',
  'policies',
  'failover',
  'launches',
]);

/** The files that compare what real nodes have done with the guarantees. They are only run again after a timeout. */
export const judgesOfGuarantees = [
  ...guarantees,
  ...filesIn('test/cluster', [
    'disasters',
    'endurance',
    'etcd',
    'faults',
    'kubernetes-faults',
    'leased-jobs',
    'payment-chain',
    'payments',
    'thread-deaths',
    'upgrade',
  ]),
];

/** The tests below these paths need no programs of Linux. `npm run test:portable` runs them on Windows. */
export const portable = [
  'test/unit/src/common/',
  'test/unit/src/encoding/',
  'test/unit/src/platform/windows/',
  'test/unit/src/security/',
  'test/unit/actors/membership/',
  'test/unit/actors/scheduler/',
  'test/unit/actors/executor/journal',
  'test/cluster/windows.test.ts',
];

const testsOnly = ['npm', 'test', '--', '--no-checks'];

/** The commands that `.ci/run` runs in the stand-in for macOS: always, or as items of the rotation. */
export const inStandIn = {
  always: {
    'macOS: the quick start': ['node', 'test/campaigns/quick-start.mjs'],
    'macOS: processes and files': [
      ...testsOnly,
      'test/unit/src/executors/shell/',
      'test/unit/src/platform/processes/',
      'test/unit/src/store/data-directory',
      'test/unit/src/store/lmdb-',
      'test/unit/src/schedule/server-zone',
    ],
  },
  inRotation: {
    'macOS: the guide': [...testsOnly, 'test/cluster/guide.test.ts'],
  },
};

/** These tests load all cores on purpose, so `.ci/run` runs nothing beside them, and only when they are due. */
export const runAlone = filesIn('test/cluster', ['heavy', 'overload']);

/**
 * Files that `npm test` leaves out, because they take long, and cheaper tests or the simulations cover their main
 * behaviour. `npm run test:full` runs them, and so does `npm test` with their path.
 */
export const notInSample = [
  ...guarantees,
  ...filesIn('test/cluster', [
    'absent-hosts',
    'ansible-role',
    'bench-smoke',
    'brokers',
    'compose',
    'cron-switch',
    'crontabs',
    'dead-mount',
    'dead-names',
    'default-recipients',
    'endurance',
    'etcd',
    'events',
    'failed-burst',
    'few-files',
    'fleet-switch',
    'follow-and-stop',
    'generated-clients',
    'heavy',
    'host',
    'http-server-selection',
    'inbound-clients',
    'kubernetes-results',
    'large-fleet',
    'many-failures',
    'migration',
    'migration-page',
    'not-started',
    'payment-chain',
    'payments',
    'open-files',
    'outbound',
    'outbound-networks',
    'whole-outputs',
    'output-events',
    'overload',
    'production-page',
    'retention',
    'run-without-host',
    'script-recipes',
    'slow-line',
    'small-disk',
    'survivors',
    'thread-deaths',
    'top',
    'unwritable-log',
  ]),
  'test/unit/src/state/runs/transitions.test.ts',
  ...filesIn('test/simulation', [
    'boundaries',
    'bursts',
    'campaigns',
    'false-claims',
    'fleet-storm',
    'handovers',
    'model-sensitivity',
    'mutants',
    'one-node',
    'rate-limits',
    'reminders',
    'outbound',
    'wake-ups',
  ]),
  ...filesIn('test/web', [
    'accessibility',
    'alerts',
    'demo',
    'edit',
    'foreign-pages',
    'frame',
    'help',
    'inbound',
    'job',
    'many-jobs',
    'nodes',
    'not-repeated',
    'outbound',
    'pauses',
    'problem-page',
    'problems',
    'rehearsal',
    'repairs',
    'rollout',
    'run',
    'run-with',
    'runs',
    'sample-scripts',
    'schedule',
    'script-form',
    'settings',
    'single-sign-on',
    'why',
  ]),
];

export const testFiles = () =>
  readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => `test/${file.replaceAll('\\', '/')}`);

export const mutantNames = () =>
  readdirSync(join(root, mutantFolder))
    .filter((file) => file.endsWith('.patch'))
    .map((file) => basename(file, '.patch'))
    .sort();

const skipsCases = (file) => /^import .*\/sample\.ts';$/m.test(readFileSync(join(root, file), 'utf8'));

/** The files that `npm test` leaves out completely or in part, except for the `guarantees`. */
export const filesInRotation = () =>
  testFiles().filter((file) => !guarantees.includes(file) && (notInSample.includes(file) || skipsCases(file)));
