import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { Plugin } from 'vite';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { moduleCacheFolder } from './test/runner/module-cache.mjs';
import { chooseSeed } from './test/runner/seed.mjs';
import { testFiles } from './test/runner/test-files.mjs';
import { hasMark, stemOf } from './test/runner/tiers.mjs';
import { isSample } from './test/support/sample.ts';

/**
 * Test files that take longest. They start first in their project. If one of them started last, it would still keep a
 * worker busy when the others have nothing left to do. `npm test` prints its slowest files.
 */
const longest = [
  ...['simulation/one-node', 'simulation/fleet', 'simulation/reruns'],
  ...['web/edit', 'web/jobs', 'web/run', 'web/login', 'web/job', 'web/problems', 'web/frame'],
  ...['cluster/recover', 'cluster/restart'],
  ...['cluster/guide', 'conformance/etcd'],
  ...['unit/src/runtime/threads', 'cluster/install', 'cluster/cli', 'cluster/migration-page'],
];

// `npm test` has already chosen a seed, but `npx vitest` hasn't.
if (process.env.TEST_SEED === undefined) {
  process.env.TEST_SEED = chooseSeed();
  console.log(`TEST_SEED=${process.env.TEST_SEED}`);
}

const folder = path.join(import.meta.dirname, 'test');
const files = testFiles().map((file) => path.posix.relative('test', file));

/**
 * The files of a project share a process and its loaded modules, because starting a process and loading the modules
 * takes 1.5 s of processor time. Files with mocked modules need a separate process. So do simulations, which use much
 * memory, except for the short ones in the sample. Tests that start many processes have separate projects, because
 * starting a process takes longer the more memory its parent uses.
 */
const projectOf = (file: string): string => {
  if (readFileSync(path.join(folder, file), 'utf8').includes('vi.mock(')) return 'mocked';
  if (file.startsWith('simulation/')) return isSample && hasMark(file, 'smoke') ? 'functions' : 'simulations';
  // This test measures the heap, so it also needs a process without the objects of other tests.
  if (stemOf(file) === 'unit/src/runtime/heap') return 'mocked';
  // This test needs the memory limits of threads, which V8's flags would override.
  if (stemOf(file) === 'unit/src/runtime/threads') return 'programs';
  if (file.startsWith('web/')) return 'web';
  if (/^(?:cluster|api|conformance)\//.test(file)) return 'nodes';
  return /^unit\/(?:actors\/executor|src\/executors|src\/http|test\/runner)\//.test(file) ? 'programs' : 'functions';
};
/** Simulations and unit tests create many short-lived objects. With more space for these, V8 collects garbage less often. */
const largeYoungGeneration = ['--max-semi-space-size=64'];
/**
 * V8's helper threads would take a quarter of the processor time: they wait for each other while they collect garbage,
 * and they optimise functions that only one test uses. Later versions of Node.js lack the second flag.
 */
const lessBackgroundWork = [
  '--no-parallel-scavenge',
  ...(process.versions.node.startsWith('20.') ? ['--interrupt-budget=350000'] : []),
];
/** In the order in which they start. */
const projects: Readonly<Record<string, TestProjectInlineConfiguration['test']>> = {
  simulations: { isolate: !isSample, execArgv: [...largeYoungGeneration, ...lessBackgroundWork] },
  // On a busy machine, a single step in a browser may take seconds.
  web: { isolate: false, testTimeout: 300_000, hookTimeout: 120_000 },
  nodes: { isolate: false },
  programs: { isolate: false },
  mocked: {},
  functions: { isolate: false, execArgv: [...largeYoungGeneration, ...lessBackgroundWork] },
};

/** Runs the files of each project in one block, so that they can share processes, and the longest ones first. */
class LongestFirst extends BaseSequencer {
  override async sort(specifications: TestSpecification[]): Promise<TestSpecification[]> {
    const names = Object.keys(projects);
    const rank = ({ moduleId, project }: TestSpecification): number => {
      const position = longest.findIndex((name) => stemOf(moduleId).endsWith(`test/${name}`));
      return names.indexOf(project.name) * 1_000 + (position >= 0 ? position : longest.length);
    };
    return (await super.sort(specifications)).sort((a, b) => rank(a) - rank(b));
  }
}

/** `npm run campaign flips` has its own copy of the compiled modules. */
const flippedDist = process.env.FLIPPED_DIST;
const dist = flippedDist ?? path.join(import.meta.dirname, 'dist');
/** Transformed modules contain the paths of their imports, so those for the copy must not be used later. */
const moduleCache = flippedDist === undefined ? moduleCacheFolder(import.meta.dirname) : `${flippedDist}-modules`;

/**
 * Loads the compiled modules in `dist` instead of the sources. Node.js runs them faster than Vitest, which transforms
 * each module, and looks up every access to an import. Only `npm test` sets this variable, because it compiles the
 * sources first.
 */
const compiledModules: Plugin = {
  name: 'compiled-modules',
  enforce: 'pre',
  resolveId(source, importer) {
    if (importer === undefined || !source.startsWith('.')) return null;
    const target = path.resolve(path.dirname(importer), source);
    const file = path.relative(import.meta.dirname, target).replaceAll(path.sep, '/');
    // The web interface is compiled into a few large files.
    if (!/^(?:src(?!\/web\/)|actors|bench)\/.*\.ts$/.test(file)) return null;
    return path.join(dist, file.replace(/ts$/, 'js'));
  },
};
const isCompiled = process.env.TESTS_USE_DIST === '1';

export default defineConfig({
  test: {
    projects: Object.entries(projects).map(([name, options]) => {
      const include = files.filter((file) => projectOf(file) === name).map((file) => `test/${file}`);
      // Node.js can't replace modules with mocks.
      const plugins = isCompiled && name !== 'mocked' ? [compiledModules] : [];
      return { extends: true, plugins, test: { name, include, ...options } };
    }),
    // All projects, and later runs, share the transformed modules.
    experimental: { fsModuleCache: true, fsModuleCachePath: moduleCache },
    setupFiles: ['test/support/processor-time.ts', 'test/support/seed-properties.ts', 'test/runner/mark-processes.mjs', ...(flippedDist === undefined ? [] : ['test/campaigns/flip-probe.mjs'])],
    testTimeout: 30_000,
    hookTimeout: 60_000,
    expect: { poll: { timeout: 20_000 } },
    // Suitable for two cores, the smallest machine that runs the tests. Tests spend more than a third of their time
    // waiting, so with three workers, the cores would be idle for a fifth of the time.
    maxWorkers: 4,
    // Applies to tests in one file that are marked as concurrent.
    maxConcurrency: 2,
    sequence: { sequencer: LongestFirst },
    // Node.js itself loads the compiled modules. Vitest's own loader would give them a `require` that they don't have
    // in a real node.
    server: { deps: { external: [/\/dist\//] } },
    // Node.js 20 crashes if a thread is terminated while it loads an ES module with `require`. This can't happen in a
    // real node, because the code of its threads is bundled.
    execArgv: ['--no-experimental-require-module'].filter((flag) => process.allowedNodeEnvironmentFlags.has(flag)),
  },
});
