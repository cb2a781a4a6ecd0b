import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { loadNodeProgram } from '../src/cli/program/node-program.ts';
import { runCli } from '../src/cli/program/run.ts';
import { CliError, type Recover, type RunAgent } from '../src/cli/program/types.ts';
import { CHECK_COMMAND, type NodeCommand, RESTART_CHECK_COMMAND } from '../src/common/node-commands.ts';
import { localUrl } from '../src/config/addresses.ts';
import { type AgentConfig, createsClusterAlone, withReloadedSettings } from '../src/config/agent-config.ts';
import { systemConfigHost } from '../src/config/host.ts';
import { closedPortsRefusal } from '../src/config/node-ports.ts';
import { withDkronPlugins } from '../src/config/plugins.ts';
import { withoutSecrets } from '../src/config/secret-flags.ts';
import { readServiceFacts, serviceWarnings } from '../src/config/service-warnings.ts';
import { describeSharedSettings } from '../src/config/shared-settings.ts';
import type { Notice } from '../src/config/values.ts';
import { httpLimits } from '../src/http/limits.ts';
import { oncePerKeyPress } from '../src/platform/key-presses.ts';
import { connectionLimit, openFileLimit } from '../src/platform/open-files.ts';
import { system } from '../src/platform/system.ts';
import { nameThread } from '../src/platform/thread-name.ts';
import { sizeThreadPool } from '../src/platform/thread-pool.ts';
import { metricsText } from '../src/runtime/counters.ts';
import { endProcess, exitCodes } from '../src/runtime/exit-codes.ts';
import { describeError } from '../src/runtime/log.ts';
import { tuneGarbageCollection } from '../src/runtime/threads/idle-collector.ts';
import { type RunningNode, startNode } from '../src/runtime/threads/node.ts';
import { localRef } from '../src/runtime/types.ts';
import { findServerZone } from '../src/schedule/time-zones.ts';
import { OWN_TOKEN_FILE } from '../src/state/access/access.ts';
import {
  checkRoomForConversion,
  DataDirectoryError,
  findUnimportedDkronData,
  flushOldestRelease,
  hasRunAsAgent,
  hasUncheckedStores,
  isInMemory,
  storeFirstRelease,
  storeNodeName,
  storeOldestRelease,
  storeRole,
  takeDataDirectory,
} from '../src/store/data-directory.ts';
import {
  type CheckStores,
  checkedStores,
  checkStoresApart,
  type DamagedStore,
  hasStore,
} from '../src/store/store-check.ts';
import type { ApiCommand } from './api/protocol.ts';
import { DataGuard } from './data-guard.ts';
import type { DispatcherCommand } from './dispatcher/protocol.ts';
import { EarlySignals } from './early-signals.ts';
import { runningKeepers, terminateKeepers } from './executor/recovery/terminate-keepers.ts';
import type { CheckLogSettings } from './log/recovery/check-process.ts';
import { explainStop, findStartProblem, type StartProblem } from './log/recovery/start-check.ts';
import type { MembershipCommand } from './membership/protocol.ts';
import type { NotifierCommand } from './notifier/protocol.ts';
import type { ProcessorMessage } from './processor/protocol.ts';
import { checkRestart } from './restart-check.ts';
import { Shutdown } from './shutdown.ts';
import { hasKeeper, nodeTree, resultsUrlOf } from './tree.ts';

const MAX_LISTED_RUNNING_JOBS = 10;
const ASK_MS = 2_000;
/** The exit code that shells use for SIGINT: 128 plus the number of the signal. */
const INTERRUPTED = 130;

const isAtTerminal = (): boolean => process.stdin.isTTY === true && process.stderr.isTTY === true;

/**
 * Handles Ctrl-C in a terminal. The first Ctrl-C waits for running jobs while the API stays available, the second one
 * stops them, and the third one ends the process immediately, like a crash.
 */
function createInterruptHandler(node: RunningNode, config: AgentConfig, shutdown: Shutdown): () => void {
  let times = 0;
  return () => {
    times += 1;
    if (times > 2) endProcess(INTERRUPTED);
    else if (times === 2) {
      node.print('\nStopping running jobs. Press Ctrl-C again to exit immediately; the jobs are then lost.\n');
      shutdown.hurry();
    } else {
      shutdown.begin({ isAnnounced: true });
      if (shutdown.running === 0) return;
      void namesOfRunning(config).then((names) => {
        const what = names === '' ? `${shutdown.running} jobs` : names;
        node.print(
          `\nStill running: ${what}. The node starts no new jobs, and exits when these have ended. You can stop them with 'carillon stop'.\n` +
            'Press Ctrl-C again to stop them, and a third time to exit immediately.\n',
        );
      });
    }
  };
}

/**
 * Returns the names of the running jobs. Empty if the API can't be reached, for example because its certificate doesn't
 * include this machine's address.
 */
async function namesOfRunning({ httpAddress, httpTls, dataDirectory }: AgentConfig): Promise<string> {
  try {
    const token = systemConfigHost().readFile(join(dataDirectory, OWN_TOKEN_FILE))?.trim() ?? '';
    const answer = await fetch(`${localUrl(httpAddress, httpTls !== null)}/v1/busy`, {
      headers: { 'x-dkron-token': token },
      signal: AbortSignal.timeout(ASK_MS),
    });
    const attempts: unknown = await answer.json();
    const jobs = Array.isArray(attempts) ? attempts.map((attempt) => String(attempt?.job_name)) : [];
    const names = [...new Set(jobs)];
    const more = names.length - MAX_LISTED_RUNNING_JOBS;
    return `${names.slice(0, MAX_LISTED_RUNNING_JOBS).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
  } catch {
    return '';
  }
}

/**
 * Raises the maximum size of request headers in uWebSockets.js from 4 KiB to that of Node's own HTTP server. The
 * library reads this environment variable when it is loaded, so this must run on the main thread before other threads
 * start.
 */
function allowLongHeaders(): void {
  process.env.UWS_HTTP_MAX_HEADERS_SIZE = String(httpLimits.requestHeaderBytes);
}

/** Other nodes don't load the code of the executors on their main thread. */
async function endJobsOfKeepers(config: AgentConfig): Promise<void> {
  const { endKeptJobs } = await import('./executor/recovery/kept-jobs.ts');
  await endKeptJobs(config).catch((error: Error) => {
    throw new CliError(
      `the jobs that this server has left running can't be stopped: ${error.message}. Start it once without --executor-mode none`,
    );
  });
}

const earlySignals = new EarlySignals();

/** Starts the actors of the node with the given settings, and forwards signals to them as messages. */
const runAgent: RunAgent = async (settings, session) => {
  nameThread('carillon');
  const { config, notices } = withDkronPlugins(settings);
  const isUnchecked = hasUncheckedStores(config.dataDirectory);
  const releaseDataDirectory = await prepareDataDirectory(config);
  const hasOwnLog = config.server && config.etcd === null;
  const problem =
    findStartProblem({
      directory: config.dataDirectory,
      hasOwnLog,
      isUnchecked,
      checkStores: checkStoresAtStart(config),
    }) ?? (hasOwnLog ? await findProblemOfFormerAgent(config) : null);
  if (problem !== null) {
    if (earlySignals.hasStop) await terminateKeepers(config.dataDirectory, config.stopGraceMs);
    releaseDataDirectory();
    return stoppedWith(problem);
  }
  storeRole(config.dataDirectory, config.server ? 'server' : 'agent');
  const peers = await recoverFromPeersFile(config);
  const dkronData = findUnimportedDkronData(config.dataDirectory);
  // If the log is in etcd and the data directory is in memory, the server runs no jobs, because a reboot would erase
  // the record of its running jobs. If the log is in the data directory too, a reboot erases it as well, so this
  // precaution wouldn't help.
  const runsNoJobs = config.etcd !== null && isInMemory(config.dataDirectory);
  if (config.executorMode === 'none') await endJobsOfKeepers(config);
  allowLongHeaders();
  const zone = findServerZone(process.env.TZ);
  let reloaded: AgentConfig | null = null;
  const data = new DataGuard(config.dataDirectory);
  const node = startNode({
    name: config.nodeName,
    table: nodeTree(runsNoJobs ? { ...config, executorMode: 'none' } : config, zone.name),
    placement: config.threads === 'actors' ? 'threads' : config.threads,
    log: { level: config.logLevel, destination: 2, format: logFormatOf(config) },
    threadMain: new URL('../src/runtime/threads/thread-main.js', import.meta.url),
    inspect: (event) => {
      // After a restart, an actor has the settings with which the node was started. So settings that were reloaded
      // since then are sent to it again.
      if (event.type === 'actorReady' && reloaded !== null) useSettings(node, reloaded, event.actor);
      if (event.type === 'actorReady' && event.actor === 'executor') shutdown.executorReady();
      if (event.type === 'nodeStarted') tuneGarbageCollection();
      data.inspect(event, node);
    },
  });
  const ofService = serviceWarnings(config, readServiceFacts('self', process.argv));
  logNotices(node, [...session.notices, ...notices, ...ofService]);
  warnOfFewFiles(node);
  if (peers !== null)
    node.log.warn('THE SERVERS OF THE CLUSTER WERE SET FROM peers.json, which is now deleted', {
      voters: peers.join(' '),
    });
  if (dkronData !== null) {
    node.log.warn(
      "THIS NODE STARTS WITHOUT JOBS, because it can't read the data of Dkron in this directory. To import the jobs, save them from a running Dkron (GET /v1/jobs), stop it, and pass the file to `carillon restore` (docs/migrate/from-dkron.md)",
      { directory: dkronData },
    );
  }
  if (runsNoJobs) {
    node.log.warn(
      'THIS SERVER RUNS NO JOBS: its data directory is in memory, so after a restart it would not know which jobs were running',
      { directory: config.dataDirectory },
    );
  }
  if (zone.unread !== null) {
    node.log.warn(
      'THE TIME ZONE OF THIS MACHINE IS UNKNOWN, so UTC is used. Set it when you start the node, for example with TZ=Europe/Berlin. If the cluster already uses UTC, change that with `carillon settings --timezone`',
      { from: zone.unread },
    );
  }
  if (process.env.CARILLON_TEST_FAULTS !== undefined) {
    node.log.warn(
      'CARILLON_TEST_FAULTS is set, so tests can make the threads of this node fail. Never set it in production',
    );
  }
  const shutdown: Shutdown = new Shutdown(node, config, !runsNoJobs && runningKeepers(config.dataDirectory).length > 0);
  const stop = (): void => shutdown.begin();
  const reload = async (): Promise<void> => {
    const loaded = await readConfigAgain(node, session.reloadConfig);
    if (loaded !== null) reloaded = withReloadedSettings(config, loaded);
    if (reloaded !== null)
      for (const actor of ['membership', 'notifier', 'dispatcher', 'processor', 'api'])
        useSettings(node, reloaded, actor);
  };
  process.on('uncaughtException', (error) => endForError(node, error));
  process.on('SIGINT', isAtTerminal() ? oncePerKeyPress(createInterruptHandler(node, config, shutdown)) : stop);
  for (const signal of system.stopSignals) process.on(signal, stop);
  process.on('SIGUSR2', hasKeeper(config) && !runsNoJobs ? () => shutdown.handOver() : stop);
  process.on('SIGPWR', () => shutdown.beforePowerOff());
  process.on('SIGHUP', () => void reload());
  process.on('SIGUSR1', () => node.print(metricsText(node.metrics)));
  earlySignals.release();
  const end = explainStop(data.explainStop(await node.ended), config.dataDirectory, checkStores);
  shutdown.ended();
  if (shutdown.isWanted) await terminateKeepers(config.dataDirectory, config.stopGraceMs);
  releaseDataDirectory();
  return stoppedWith(end);
};

/**
 * Ends the process after an error on the main thread outside of an actor's turn. By default, the exit code would be 1,
 * after which a service manager doesn't start the node again.
 */
function endForError(node: RunningNode, error: unknown): void {
  node.log.fatal(describeError(error), { exitCode: exitCodes.gaveUp });
  endProcess(exitCodes.gaveUp);
}

function stoppedWith({ exitCode, message }: StartProblem): number {
  if (exitCode !== 0) process.stderr.write(`carillon: stopped with exit code ${exitCode}: ${message}\n`);
  return exitCode;
}

/** Checks the stores in a child process, because a damaged store can crash the process that reads it. */
function checkStores(directory: string, log?: CheckLogSettings): readonly DamagedStore[] {
  if (!checkedStores.some((name) => hasStore(directory, name))) return [];
  return checkStoresApart(process.argv[1] ?? '', log && JSON.stringify(log))(directory);
}

/** Nothing else is logged before this check has ended. */
const checkStoresAtStart =
  (config: AgentConfig): CheckStores =>
  (directory) =>
    checkStores(directory, { node: config.nodeName, level: config.logLevel, format: logFormatOf(config) });

const logFormatOf = ({ logFormat }: AgentConfig): 'text' | 'json' =>
  logFormat === 'auto' ? (process.stderr.isTTY ? 'text' : 'json') : logFormat;

async function prepareDataDirectory(config: AgentConfig): Promise<() => void> {
  const { dataDirectory, nodeName } = config;
  const refusal = closedPortsRefusal(config, systemConfigHost());
  if (refusal !== null) throw new CliError(refusal);
  try {
    const release = takeDataDirectory(dataDirectory);
    storeFirstRelease(dataDirectory);
    storeNodeName(dataDirectory, nodeName);
    if (config.server) checkRoomForConversion(dataDirectory);
    if (config.server && hasStore(dataDirectory, 'state')) await flushOldestRelease(dataDirectory);
    else storeOldestRelease(dataDirectory);
    return release;
  } catch (error) {
    throw error instanceof DataDirectoryError ? new CliError(error.message) : error;
  }
}

/**
 * Restores a cluster that has lost a majority of its servers, as described in `peers.json`. Returns null if there is no
 * such file. The library for the stores is only loaded if it is needed.
 */
async function recoverFromPeersFile({ dataDirectory, server, etcd }: AgentConfig): Promise<readonly string[] | null> {
  if (!server || !existsSync(join(dataDirectory, 'raft', 'peers.json'))) return null;
  if (etcd !== null)
    throw new CliError('raft/peers.json cannot be used if the log is in etcd: delete this file in the data directory');
  const { PeersRefused, applyPeersFile: takePeersFile } = await import('./log/recovery/peers-file.ts');
  try {
    return await takePeersFile(dataDirectory);
  } catch (error) {
    throw error instanceof PeersRefused ? new CliError(error.message) : error;
  }
}

/**
 * Returns why a node that was an agent can't become a server. The library for the stores is only loaded if it is needed.
 */
async function findProblemOfFormerAgent(config: AgentConfig): Promise<StartProblem | null> {
  if (!hasRunAsAgent(config.dataDirectory)) return null;
  const { findAdoptionProblemAtStart } = await import('./log/recovery/adopted-node.ts');
  const message = await findAdoptionProblemAtStart(config.dataDirectory, createsClusterAlone(config));
  return message === null ? null : { exitCode: 1, message };
}

function logNotices(node: RunningNode, notices: readonly Notice[]): void {
  for (const { level, message } of notices) node.log[level](message);
}

function warnOfFewFiles(node: RunningNode): void {
  const openFiles = openFileLimit();
  const connections = connectionLimit(openFiles);
  if (openFiles === null || connections >= httpLimits.eventConnections) return;
  node.log.warn(
    'THE LIMIT OF OPEN FILES IS LOW. Each connection and each running job uses some open files. Raise the limit (ulimit -n, or LimitNOFILE= in systemd)',
    { openFiles, enough: Math.ceil((httpLimits.eventConnections * 4) / 3), connectionsTaken: connections },
  );
}

/** Sends reloaded settings to an actor. */
function useSettings(node: RunningNode, config: AgentConfig, actor: string): void {
  const { tags, notifications, server, inboundUrl, isInboundUrlGuessed } = config;
  const { publicUrl } = config.login;
  if (actor === 'membership') {
    const shared = server ? { sharedSettings: describeSharedSettings(config), inboundUrl } : {};
    node.send(localRef<MembershipCommand>(actor), { type: 'replaceUserTags', tags, ...shared });
  }
  if (actor === 'notifier' && server) {
    node.send(localRef<NotifierCommand>(actor), { type: 'useSettings', settings: notifications, publicUrl });
  }
  if (actor === 'dispatcher' && server) {
    node.send(localRef<DispatcherCommand>(actor), { type: 'useResultsUrl', url: resultsUrlOf(config) });
  }
  if (actor === 'processor' && server) {
    const settings = { publicUrl, defaultMail: notifications.mail?.account ?? null };
    node.send(localRef<ProcessorMessage>(actor), { type: 'useMailSettings', settings });
  }
  if (actor === 'api' && server) {
    node.send(localRef<ApiCommand>(actor), { type: 'useUrls', publicUrl, inboundUrl, isInboundUrlGuessed });
  }
}

/**
 * Reloads the configuration after SIGHUP. If the file is invalid, returns null, and the node keeps its current
 * settings.
 */
async function readConfigAgain(
  node: RunningNode,
  reloadConfig: Parameters<RunAgent>[1]['reloadConfig'],
): Promise<AgentConfig | null> {
  try {
    const { config, notices, needRestart } = await reloadConfig();
    logNotices(node, notices);
    if (needRestart.length > 0)
      node.log.warn('some changed settings only take effect after a restart', { settings: needRestart.join(', ') });
    node.log.info('configuration reloaded');
    return config;
  } catch (error) {
    node.log.error('the configuration could not be reloaded: continuing with the previous one', {
      reason: error instanceof Error ? error.message : String(error),
    });
    return null;
  }
}

/**
 * The module is only imported when it is needed, because it loads the library for the stores. The main thread of a node
 * doesn't need this library.
 */
const recover: Recover = async (options, host) =>
  (await import('./log/recovery/command.ts')).recover(options, host, checkStores);

/** Runs one of the commands that need the code of a node, and returns the exit code. */
export async function runNode(command: NodeCommand): Promise<number> {
  if (command === CHECK_COMMAND) {
    (await import('./log/recovery/check-process.ts')).runStoreCheck(process.argv[3] ?? '', process.argv[4] ?? '');
    return 0;
  }
  if (command === RESTART_CHECK_COMMAND) return await checkRestart(process.argv[3] ?? '', recover);
  if (command === 'agent') {
    earlySignals.hold();
    const title = withoutSecrets([process.argv0, ...process.argv.slice(1)]);
    if (title !== null) process.title = title;
  }
  const configHost = { ...systemConfigHost(), roleKnown: sizeThreadPool };
  return await runCli({ loadProgram: loadNodeProgram, runAgent, recover, configHost });
}
