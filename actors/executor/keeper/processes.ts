import { spawn } from 'node:child_process';
import { closeSync, mkdirSync, mkdtempSync, openSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { connect, Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { removeAgentVariables } from '../../../src/executors/shell/environment.ts';
import { removeLeftovers } from '../../../src/executors/shell/executor.ts';
import { jobOpenFiles } from '../../../src/executors/shell/job-open-files.ts';
import { SHELL_OWNER_VARIABLE } from '../../../src/executors/shell/pooled-shell.ts';
import { machineMs, systemTimers } from '../../../src/platform/timers.ts';
import { StoreFiles } from '../../../src/store/store-files.ts';
import { endedKeeper } from './ended-keeper.ts';
import { keeperFolders, ownerPrefixOf, pidOf, readText } from './folders.ts';
import { type KeeperProcess, Keepers } from './keepers.ts';
import { keeperEvent, keeperOrder, keeperProtocol } from './messages.ts';
import { openSocketPath, SocketLink } from './socket-link.ts';
import { ResultFiles } from './stored-results.ts';

export const limits = {
  /** A keeper that doesn't respond to a connection within this time is killed. */
  keeperAnswerMs: 15_000,
  /** The same for a new keeper. It first loads its code, which is slow while an overloaded host also starts the node. */
  keeperStartMs: 300_000,
  /** How long a keeper gets to exit by itself. */
  keeperExitMs: 2_000,
} as const;

/** The argument of a keeper, as JSON. */
export interface KeeperSettings {
  readonly folder: string;
  /** Marks the keeper, its pre-forked shells and its files in the temporary folder. */
  readonly owner: string;
  readonly nodeKey: string;
  readonly mode: 'pool' | 'spawn';
  readonly stopGraceMs: number;
  readonly jobDirectory: string | null;
  readonly jobEnv: readonly string[];
  readonly containerSocket: string;
  readonly openFiles: number | null;
}

interface KeepersOptions {
  /** Contains a folder for each keeper. */
  readonly directory: string;
  /** The path of the compiled `main.ts`. */
  readonly program: string;
  readonly executors: ReadonlySet<string>;
  readonly settings: Omit<KeeperSettings, 'folder' | 'owner' | 'openFiles'>;
}

type Place = Pick<KeeperSettings, 'folder' | 'owner'>;

const placeOf = (folder: string, nodeKey: string): Place => ({
  folder,
  owner: `${ownerPrefixOf(folder)}${nodeKey}`,
});

/** Lets a keeper kill its attempts, including those that the journal has lost, and removes it. Its results remain. */
export async function endKeeper(folder: string, nodeKey: string): Promise<void> {
  const place = placeOf(folder, nodeKey);
  const keeper = await connectTo(place).catch(messageOf);
  if (typeof keeper === 'string') return;
  keeper.link.listen({ received: () => undefined, closed: () => undefined });
  for (const { facts } of keeper.hello.attempts) keeper.link.send({ type: 'stop', id: facts.id, graceMs: 0 });
  keeper.link.close();
  await remove(place);
}

/** Connects to the keepers that are still running, and reads the results that the others have left. */
export async function openKeepers(options: KeepersOptions): Promise<Keepers> {
  const { directory, program, executors } = options;
  const folders = keeperFolders(directory);
  const found = await Promise.all(
    folders.map((folder) => connectTo(placeOf(folder, options.settings.nodeKey)).catch(messageOf)),
  );
  const ownVersion = versionOf(program);
  const start = async (): Promise<KeeperProcess | string> =>
    versionOf(program) === ownVersion ? startKeeper(options) : 'the files of Carillon have changed; restart the node';
  return new Keepers({
    older: found.filter((keeper) => typeof keeper !== 'string'),
    executors,
    spawn: (done) => void start().catch(messageOf).then(done),
    timers: systemTimers,
    machineMs,
  });
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

function versionOf(program: string): string {
  const found = statSync(program, { throwIfNoEntry: false });
  return `${found?.ino} ${found?.mtimeMs}`;
}

async function connectTo(place: Place): Promise<KeeperProcess | string> {
  const { path, release } = openSocketPath(place.folder);
  try {
    return await awaitHello(connect(path), place, limits.keeperAnswerMs);
  } finally {
    release();
  }
}

/** Few objects of a keeper live long, so a small heap is enough. It collects the buffers of long outputs itself. */
const nodeFlags = ['--max-semi-space-size=2', '--v8-pool-size=1', '--single-threaded-gc', '--expose-gc'];

/** The first connection is inherited, so a keeper also notices if the node dies during its start. */
function startKeeper(options: KeepersOptions): Promise<KeeperProcess | string> {
  mkdirSync(options.directory, { recursive: true, mode: 0o700 });
  const place = placeOf(mkdtempSync(`${options.directory}/`), options.settings.nodeKey);
  const settings: KeeperSettings = { ...options.settings, ...place, openFiles: jobOpenFiles(process.env) };
  const errors = openSync(join(place.folder, 'errors'), 'w', 0o600);
  const storeFiles = new StoreFiles();
  try {
    const child = spawn(process.execPath, [...nodeFlags, options.program, JSON.stringify(settings)], {
      stdio: storeFiles.hide(['ignore', 'ignore', errors, 'pipe']),
      env: { ...removeAgentVariables(process.env), [SHELL_OWNER_VARIABLE]: place.owner },
      detached: true,
    });
    child.unref();
    const socket = child.pid === undefined ? null : child.stdio[3];
    if (socket instanceof Socket) return awaitHello(socket, place, limits.keeperStartMs);
    return new Promise((resolve) => child.on('error', (error) => destroy(place).then(() => resolve(error.message))));
  } finally {
    closeSync(errors);
    storeFiles.close();
  }
}

/** Kills a keeper that doesn't respond or can't be understood, and returns the reason. */
function awaitHello(socket: Socket, place: Place, timeoutMs: number): Promise<KeeperProcess | string> {
  const link = new SocketLink(socket, keeperOrder, keeperEvent);
  return new Promise((resolve) => {
    const timer = setTimeout(() => socket.destroy(), timeoutMs);
    link.listen({
      received: (hello) => {
        clearTimeout(timer);
        if (hello.type !== 'hello' || hello.protocol > keeperProtocol) socket.destroy();
        else
          resolve({
            link,
            hello,
            pid: pidOf(place.folder),
            remove: (done) => void remove(place).then((left) => done(...left)),
          });
      },
      closed: () => {
        clearTimeout(timer);
        void destroy(place).then(([error, ended]) => resolve(ended ?? (error || 'it did not respond')));
      },
    });
  });
}

/** What a keeper has left: the end of its standard error, and its results. */
type Remains = readonly [error: string, ended: KeeperProcess | null];

async function remove(place: Place): Promise<Remains> {
  const untilMs = machineMs() + limits.keeperExitMs;
  const pid = pidOf(place.folder);
  // A process that has exited has no command line, even if its parent hasn't waited for it yet.
  while (pid !== '' && readText(`/proc/${pid}/cmdline`) !== '' && machineMs() < untilMs) await sleep(10);
  return destroy(place);
}

/** Kills the keeper. If its folder contains results, it is only deleted when the node has taken them. */
async function destroy({ folder, owner }: Place): Promise<Remains> {
  const errors = readText(join(folder, 'errors')).trim().slice(-2_000);
  removeLeftovers(owner);
  // If this fails, the next start of the node tries again.
  const deleteFiles = (): Promise<void> => rm(folder, { recursive: true, force: true }).catch(() => undefined);
  const results = new ResultFiles(folder).readAll();
  const ended = endedKeeper(results, systemTimers, (done) => void deleteFiles().then(done));
  if (ended === null) await deleteFiles();
  return [errors, ended];
}
