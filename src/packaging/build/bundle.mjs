// Bundles the compiled modules of a node into a few files, because reading them separately would take each thread
// longer than running their code.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, relative } from 'node:path';
import { cronFieldsOnly } from './cron-fields-only.mjs';
import { lazyBuiltins } from './lazy-builtins.mjs';
import { lazyYaml, writeLazyYaml } from './lazy-yaml.mjs';
import { listLibraries } from './notices.mjs';
import { plainExports } from './plain-exports.mjs';
import { sharedClasses } from './shared-classes.mjs';
import { statementLines } from './statement-lines.mjs';
import { unappliedCommands } from './unapplied-commands.mjs';

/** These packages contain binaries, or load files relative to their own path. */
const leftAlone = ['lmdb', 'piscina', 'ws'];

/**
 * Entry points of processes and threads. Each is a small file that loads its code after the code cache has been
 * enabled.
 */
const beginnings = [
  'actors/main',
  'actors/executor/stop-leased-jobs',
  'actors/executor/keeper/main',
  'src/runtime/threads/thread-main',
  'src/importers/calendars/reader-thread',
  'src/security/pinned-pair-thread',
];
const codeCache = 'src/platform/code-cache';
/** The commands that don't need a node. */
const commandLine = 'src/cli/main';
const forCommands = {
  chunkFolder: 'commands',
  // Finding and reading a file takes longer than running its code, so what most commands need is in a single one.
  codeSplitting: { groups: [{ name: 'client', minShareCount: 20 }] },
};
/** The process that loads users' code. It remains a module, and the bundle contains a script that imports it. */
const moduleHost = { name: 'src/executors/plugins/module-host', process: 'runModuleHost' };
/** The processes that contain the clients of brokers and services. */
const clientHosts = [
  { name: 'src/executors/plugins/dkron/runner', process: 'runDkronHost' },
  { name: 'src/executors/brokers/runner', process: 'runClientsHost' },
];
/**
 * The first line of the program. Without a listener for this signal, Node.js would open its debugger port, through
 * which every user of the machine can run code as the node's user. It comes first because loading the program takes a
 * while.
 */
const noDebugger = "process.on('SIGUSR1', () => {});\n";

/** Options of rolldown for a node's modules. The benchmark uses them for a baseline, too. */
export const reading = {
  platform: 'node',
  external: (id) => id.startsWith('node:') || leftAlone.includes(id),
};
export const writing = {
  // Node.js can cache the compiled code of scripts, but not that of modules.
  format: 'cjs',
  exports: 'named',
  dynamicImportInCjs: false,
  // V8 stores the source text in each thread. If it contains a character that isn't in Latin-1, every character takes
  // two bytes.
  comments: { legal: true, annotation: false, jsdoc: false },
  // Whitespace would be a fifth of that text. Names stay, so that stack traces and profiles can be read.
  minify: { compress: false, mangle: false, codegen: { removeWhitespace: true, asciiOnly: true } },
};

/**
 * Reads the compiled modules in `dist`, and writes the same entry points as scripts to the same relative paths in
 * `target`, a folder in `dist`. Returns false if Node.js is older than 20.12, which rolldown requires. The program in
 * `target` then loads the modules themselves.
 */
export async function bundle(dist, target) {
  const rolldown = await loadRolldown();
  if (rolldown === null) {
    mkdirSync(join(target, 'actors'), { recursive: true });
    const compiled = '../../actors/main.js';
    writeFileSync(join(target, 'actors', 'main.js'), `${noDebugger}await import(${JSON.stringify(compiled)});\n`);
    return false;
  }
  const output = [
    ...(await writeScripts(rolldown, dist, target, entriesOf(dist), { chunkFolder: 'chunks' })),
    ...(await writeScripts(rolldown, dist, target, [commandLine], forCommands)),
  ];
  await writeLazyYaml(rolldown, target, { reading, writing });
  checkAddresses(output, target);
  writeFileSync(join(target, 'package.json'), '{ "type": "commonjs" }\n');
  for (const name of beginnings) writeFileSync(join(target, `${name}.js`), beginningOf(name));
  writeImportingScript(target, moduleHost, join(dist, `${moduleHost.name}.js`));
  const ofClients = await bundleClients(rolldown, dist, target);
  listLibraries(
    target,
    [...output, ...ofClients].flatMap(({ moduleIds = [] }) => moduleIds),
  );
  return true;
}

/**
 * Nodes and the command line get separate copies of the modules that they share. A copy has all that any of its entry points
 * uses, so each would otherwise load code that only the other runs.
 */
async function writeScripts(rolldown, dist, target, entries, { chunkFolder, codeSplitting }) {
  const bundled = await rolldown({
    ...reading,
    external: (id, importer) => reading.external(id) || (importer !== undefined && id.endsWith(`/${commandLine}.js`)),
    makeAbsoluteExternalsRelative: false,
    input: Object.fromEntries(entries.map((entry) => [entry, join(dist, `${entry}.js`)])),
    // None of our modules is imported for its effects, so a thread that uses none of its exports needn't load it.
    treeshake: { moduleSideEffects: (id, isExternal) => isExternal || !id.startsWith(dist) },
    plugins: [
      unappliedCommands,
      cronFieldsOnly,
      lazyYaml,
      plainExports,
      statementLines,
      lazyBuiltins,
      ...(process.versions.node.startsWith('20.') ? [sharedClasses] : []),
    ],
    // On a busy host, Rolldown warns that the plugins are slow, which must not fail the build.
    checks: { bundlerTimings: false },
    onwarn: failAtWarning,
  });
  const { output } = await bundled.write({
    ...writing,
    dir: target,
    codeSplitting,
    entryFileNames: ({ name }) => (beginnings.includes(name) ? '[name].code.js' : '[name].js'),
    chunkFileNames: `${chunkFolder}/[name]-[hash].js`,
  });
  await bundled.close();
  return output;
}

/**
 * Copies the client libraries into the bundle, so that each package contains the versions of the lock file, and npm has
 * nothing to install for them. Each client gets its own file, which is only loaded when a job needs it.
 */
async function bundleClients(rolldown, dist, target) {
  const folder = join(target, 'clients');
  const bundled = await rolldown({
    ...reading,
    input: Object.fromEntries(clientHosts.map(({ name, process }) => [process, join(dist, `${name}.js`)])),
    // The main module of this package reads a file next to itself.
    resolve: {
      alias: { '@platformatic/wasm-utils': join(dist, '../node_modules/@platformatic/wasm-utils/dist/bundled.js') },
    },
    checks: { bundlerTimings: false },
    onwarn: failAtWarning,
  });
  const { output } = await bundled.write({
    format: 'esm',
    dir: folder,
    entryFileNames: '[name].mjs',
    chunkFileNames: '[name]-[hash].mjs',
    comments: writing.comments,
    // Libraries use the names of their classes in errors.
    keepNames: true,
  });
  await bundled.close();
  for (const host of clientHosts) writeImportingScript(target, host, join(folder, `${host.process}.mjs`));
  return output;
}

function failAtWarning(warning) {
  throw new Error(`bundling: ${warning.message}`);
}

/** Returns null if this version of Node.js is too old. */
export async function loadRolldown() {
  try {
    return (await import('rolldown')).rolldown;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/** Returns the entry points: the program, the script of each thread, and the module of each actor. */
function entriesOf(dist) {
  const actors = readdirSync(join(dist, 'actors'), { recursive: true })
    .filter((path) => path.endsWith('ports.js'))
    .map((path) => `actors/${path.replaceAll('\\', '/').slice(0, -'.js'.length)}`);
  return [...beginnings, 'actors/node-main', codeCache, ...actors];
}

function beginningOf(name) {
  const toCodeCache = posix.relative(posix.dirname(name), codeCache);
  // Not `module.exports = require(…)`, because when a module imports this file, Node.js would then search all of the
  // required code for the names of exports.
  const code = `const code = require('./${posix.basename(name)}.code.js');\nmodule.exports = code;\n`;
  return `${name.endsWith('/main') ? noDebugger : ''}require('${toCodeCache}.js');\n${code}`;
}

function writeImportingScript(target, { name, process }, module) {
  const script = join(target, `${name}.js`);
  const path = relative(dirname(script), module).replaceAll('\\', '/');
  mkdirSync(dirname(script), { recursive: true });
  writeFileSync(script, `import('${path}').then((code) => code.${process}());\n`);
}

/**
 * Modules refer to others by relative paths, which are only correct in entry points, because these keep their relative
 * position.
 */
function checkAddresses(output, target) {
  for (const { type, isEntry, fileName } of output) {
    if (type !== 'chunk' || isEntry) continue;
    if (/new URL\([^)]*require\(.url.\)/.test(readFileSync(join(target, fileName), 'utf8')))
      throw new Error(`bundling: ${fileName} uses a path relative to its source file, which is in a different folder`);
  }
}
