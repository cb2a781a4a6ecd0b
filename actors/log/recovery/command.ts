import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { CliError, type CliHost, exitCodes, type RecoverOptions } from '../../../src/cli/program/types.ts';
import { type LogIndex, logIndex, type Term, term } from '../../../src/common/units.ts';
import { DecodeError } from '../../../src/encoding/msgpack.ts';
import { StateReader } from '../../../src/state/machine/state-reader.ts';
import { DataDirectoryError, hasRunAsAgent } from '../../../src/store/data-directory.ts';
import { StoreDamaged, withRecoverAdvice } from '../../../src/store/port.ts';
import { checkStores as checkStoresHere } from '../../../src/store/read-stores.ts';
import { type CheckStores, hasStore } from '../../../src/store/store-check.ts';
import { findJournalProblem, readFollowedLeader } from '../../executor/client.ts';
import { decodeHardState, decodeIdentity, LogDamaged, logKeys, membersOf, writeMembers } from '../records.ts';
import { findAdoptionProblem } from './adopted-node.ts';
import {
  adviceFor,
  BEGIN_ANEW,
  damagedJobsLines,
  entriesLackedByLog,
  entryRange,
  entryText,
  findingsText,
  lostLogText,
  REJOIN,
} from './advice.ts';
import {
  acceptState,
  countJobsOfLog,
  examineLog,
  examineState,
  findEntry,
  logExtent,
  type StateFindings,
  skipEntry,
  unreadableState,
} from './examine.ts';
import { writeNewLog } from './rebuild-log.ts';
import { workAdvice } from './start-check.ts';
import { StoppedNode } from './stopped-node.ts';

/** Performs one repair at a time, because the next check may find another problem. */
export async function recover(
  options: RecoverOptions,
  host: CliHost,
  checkStores: CheckStores = checkStoresHere,
): Promise<void> {
  const { skipIndex, rebuildState, rebuildLog, acceptState: accept, rejoin, alone } = options;
  const asked = [skipIndex, rebuildState, rebuildLog, accept, rejoin, alone].filter((option) => option !== undefined);
  if (asked.length > 1) {
    throw new CliError(
      'use only one of --skip-index, --rebuild-state, --rebuild-log, --accept-state, --rejoin and --alone',
    );
  }
  const directory = resolve(host.config.workingDirectory, options.dataDir);
  if (!hasStore(directory, 'log') && !existsSync(join(directory, 'state', 'data.mdb')))
    throw new CliError(`there is no log in ${directory}: check --data-dir`);
  if (rejoin) {
    await rejoinCluster(openNode(directory, checkStores), options, host);
    return;
  }
  const node = openNode(directory, checkStores);
  try {
    if (node.isOfEtcd) {
      throw refused([
        `there is no log in ${directory}, because the log of this cluster is in etcd: repair it there`,
        'use --rejoin to set the local state aside: at the next start, the server gets the state from etcd',
      ]);
    }
    if (skipIndex !== undefined) await skip(node, parseIndex(skipIndex), options, host);
    else if (rebuildState) await rebuild(node, options, host);
    else if (rebuildLog) await beginNewLog(node, options, host);
    else if (accept) await acceptAsIs(node, options, host);
    else if (alone) await goOnAlone(node, options, host);
    else await look(node, host);
  } catch (error) {
    throw explained(error);
  } finally {
    node.close();
  }
}

function openNode(directory: string, checkStores: CheckStores): StoppedNode {
  try {
    return new StoppedNode(directory, checkStores);
  } catch (error) {
    if (error instanceof DataDirectoryError) throw new CliError(error.message);
    throw error;
  }
}

/** Why the log can't be used. Null if it can, even if single entries are damaged. */
function problemOfLog(node: StoppedNode): string | null {
  if (!node.hasLog) return `no log was found in ${node.directory}`;
  const problem = node.problemOf('log');
  if (problem !== null) return problem;
  try {
    examineLog(node.log);
    return null;
  } catch (error) {
    if (!(error instanceof LogDamaged)) throw error;
    return error.message;
  }
}

/** Returns the findings about the state. Null if there is no state. */
function stateOf(node: StoppedNode): StateFindings | null {
  const problem = node.problemOf('state');
  if (problem !== null) return unreadableState(problem);
  return node.state === null ? null : examineState(node.state);
}

async function look(node: StoppedNode, host: CliHost): Promise<void> {
  const problem = problemOfLog(node);
  const state = stateOf(node);
  if (problem !== null) throw refused(lostLogText(problem, state).trimEnd().split('\n'));
  const findings = { ...examineLog(node.log), state };
  const text = findingsText(findings);
  if (state !== null && !state.isReadable) throw refused(text.trimEnd().split('\n'));
  const journal = node.problemOf('work') ?? (await findJournalProblem(node.directory));
  const adoption = journal === null ? await findAdoptionProblem(node.directory, node.log, false) : null;
  if (adoption !== null) throw refused(adoption);
  if (journal === null || adviceFor(findings) !== null) host.output.out(text);
  else throw refused([`${journal}`, `To repair it: ${workAdvice(node.directory)}`]);
}

function parseIndex(text: string): LogIndex {
  const index = Number(text);
  if (/^\d{1,15}$/.test(text) && index > 0) return logIndex(index);
  throw new CliError(`--skip-index: "${text}" is not the index of an entry, such as 1234`);
}

const IS_OF_SERVERS = 'in a cluster with other running servers: it gets its log and state from them';

/**
 * Moves the log and the state to another directory, so that the server can join its cluster again as a new server.
 * Doesn't open the stores, because this has to work even if the log can't be opened.
 */
async function rejoinCluster(node: StoppedNode, options: RecoverOptions, host: CliHost): Promise<void> {
  const { directory, isOfEtcd } = node;
  node.close();
  const from = isOfEtcd ? 'in a cluster whose log is in etcd: it gets its state from there' : IS_OF_SERVERS;
  host.output.error(`Only use this for a server ${from}. Changes that only this server has are lost.\n`);
  if (!(await isConfirmed('Set log and state aside? [y/N] ', options, host))) return;
  const aside = StoppedNode.setAside(directory, new Date());
  const how = isOfEtcd ? '--log=etcd' : '--join ADDRESS or --retry-join ADDRESS (the address of another server)';
  host.output.out(`Start the node with ${how}. Its old data is in ${aside}; delete it when everything works.\n`);
}

/** Refuses a repair if there are other servers, because the repaired log or state would differ from theirs. */
function refuseMembers({ log }: StoppedNode): void {
  const others = membersOf(log).length - 1;
  if (others <= 0) return;
  throw refused([
    `this server belongs to a cluster with ${others} other servers, and after this repair, its data would differ from theirs`,
    'use --rejoin instead, which copies the log and the state from the other servers',
  ]);
}

async function skip(node: StoppedNode, index: LogIndex, options: RecoverOptions, host: CliHost): Promise<void> {
  refuseMembers(node);
  const { compacted, last } = logExtent(node.log);
  if (index <= compacted || index > last) {
    const stored = entryRange(compacted, last) ?? 'no entries';
    throw refused(`the log contains ${stored}, so entry ${index} can't be skipped`);
  }
  const found = findEntry(node.log, index);
  host.output.out(entryText(found));
  if (found.verdict.type === 'empty') throw refused(`entry ${index} has no effect, so it doesn't need to be skipped`);
  const appliedIndex = node.state === null ? 0 : new StateReader(node.state).appliedIndex();
  if (found.verdict.type === 'command' && index <= appliedIndex) {
    throw refused(
      `the state has already applied entry ${index} (and all entries up to ${appliedIndex}), so skipping it would have no effect`,
    );
  }
  host.output.error('The change in this entry will be lost.\n');
  if (!(await isConfirmed(`Skip entry ${index}? [y/N] `, options, host))) return;
  const bytes = Buffer.from(found.bytes).toString('hex');
  node.note(new Date(), `skipped entry ${index}, term ${found.term ?? 'unknown'}, ${found.verdict.type}: ${bytes}`);
  await skipEntry(node.log, found);
  host.output.out(`Skipped entry ${index}. Its bytes are saved in recover.log. You can now start the node.\n`);
}

async function rebuild(node: StoppedNode, options: RecoverOptions, host: CliHost): Promise<void> {
  if (!node.hasState) throw refused('there is no state: the node builds it from the log at the next start');
  const problem = problemOfLog(node);
  const state = stateOf(node);
  if (problem !== null) throw refused(lostLogText(problem, state).trimEnd().split('\n'));
  const { log, badEntries, others } = examineLog(node.log);
  const [bad] = badEntries;
  if (log.compacted > 0) {
    throw refused([
      `the log starts at entry ${log.compacted + 1}, and earlier changes are only in the state, so the state can't be rebuilt from the log`,
      others > 0 ? REJOIN : `${BEGIN_ANEW}; or use --accept-state to continue with the current state`,
    ]);
  }
  if (bad !== undefined) {
    const way = others > 0 ? REJOIN : `first use --skip-index ${bad.index}`;
    throw refused(`entry ${bad.index} of the log can't be applied: ${way}`);
  }
  const lacked = entriesLackedByLog({ log, state });
  if (lacked !== null && state?.difference === null) {
    throw refused([
      `the log is missing ${lacked}, which the state has applied, so a rebuilt state would not have these changes`,
      others > 0 ? REJOIN : 'use --rebuild-log instead, which keeps the state',
    ]);
  }
  if (lacked !== null)
    host.output.error(`The changes in ${lacked} will be lost, because they are missing from the log.\n`);
  host.output.error(`The new state will have the ${countJobsOfLog(node.log)} jobs of the log.\n`);
  if (!(await isConfirmed(`Rebuild the state from ${log.last} log entries? [y/N] `, options, host))) return;
  const now = new Date();
  node.note(now, 'the state will be rebuilt from the log');
  const aside = await node.setStoreAside('state', now);
  host.output.out(
    `Start the node, which rebuilds the state. The old state is in ${aside}; delete it when everything works.\n`,
  );
}

/** Starts a new log for a single server that has lost its log but has an intact state. */
async function beginNewLog(node: StoppedNode, options: RecoverOptions, host: CliHost): Promise<void> {
  const state = stateOf(node);
  if (state === null || state.appliedIndex === null || state.difference !== null)
    throw refused([...(state === null ? ['there is no state'] : ['the state is damaged, too']), BEGIN_ANEW]);
  const { appliedIndex } = state;
  const problem = problemOfLog(node);
  const known = problem === null ? examineLog(node.log) : null;
  if (known !== null) refuseMembers(node);
  if (known !== null && known.badEntries.length === 0 && known.log.last >= appliedIndex)
    throw refused('the log is not damaged, so it does not need to be rebuilt');
  host.output.error(lossText(appliedIndex, known?.log.last ?? null));
  if (!(await isConfirmed(`Start a new log after entry ${appliedIndex}? [y/N] `, options, host))) return;
  const { clusterId, lastTerm } = await clusterOf(node);
  const now = new Date();
  node.note(now, `started a new log after entry ${appliedIndex}`);
  const aside = await node.setStoreAside('log', now);
  await writeNewLog(node.openNewLog(), { appliedIndex, lastTerm, clusterId });
  if (clusterId === null) host.output.out(NEW_ID);
  host.output.out(
    `You can now start the node. The rest of the old log is in ${aside}; delete it when everything works.\n`,
  );
}

const NEW_ID =
  'The cluster has a new ID, because the old one is lost. The API now requires tokens from other machines, and jobs without tags run on all nodes, unless you have changed these settings before.\n';

function lossText(appliedIndex: LogIndex, last: LogIndex | null): string {
  if (last === null) return 'Changes from just before the node stopped may be lost, if they were only in the log.\n';
  const lacked = entryRange(appliedIndex, last);
  return lacked === null
    ? 'No changes will be lost: the state contains all of them.\n'
    : `The changes in ${lacked} will be lost, because they are missing from the state.\n`;
}

interface OldCluster {
  readonly clusterId: string | null;
  readonly lastTerm: Term;
}

/**
 * Reads the cluster's id and last term from the log and from this node's journal of attempts. The new log needs them,
 * because nodes only follow a leader of the same cluster with a later term.
 */
async function clusterOf(node: StoppedNode): Promise<OldCluster> {
  const followed = node.problemOf('work') === null ? await readFollowedLeader(node.directory) : null;
  const identity = readIntact(node, logKeys.identity, decodeIdentity);
  const hardState = readIntact(node, logKeys.hardState, decodeHardState);
  return {
    // If another cluster has adopted the node, its journal contains that cluster instead of its own.
    clusterId: identity?.cluster?.clusterId ?? (hasRunAsAgent(node.directory) ? null : followed?.clusterId) ?? null,
    lastTerm: term(Math.max(hardState?.term ?? 0, followed?.term ?? 0)),
  };
}

/** Reads a record of the log, even if other records are damaged. Null if the record is missing or damaged. */
function readIntact<Value>(node: StoppedNode, key: Uint8Array, decode: (record: Uint8Array) => Value): Value | null {
  if (!node.hasLog || node.problemOf('log') !== null) return null;
  const record = node.log.get(key);
  try {
    return record === undefined ? null : decode(record);
  } catch (error) {
    if (!(error instanceof LogDamaged)) throw error;
    return null;
  }
}

async function acceptAsIs(node: StoppedNode, options: RecoverOptions, host: CliHost): Promise<void> {
  const { state } = node;
  if (state === null) throw refused('there is no state: the node builds it from the log at the next start');
  if (problemOfLog(node) === null) refuseMembers(node);
  host.output.error('The state may contain wrong data, and changes may be missing.\n');
  for (const line of damagedJobsLines(examineState(state))) host.output.error(line);
  if (!(await isConfirmed('Continue with the current state? [y/N] ', options, host))) return;
  node.note(new Date(), 'accepted the current state as correct');
  await acceptState(state);
  host.output.out('Start the node, which computes a new hash of the state, and check its jobs.\n');
}

/**
 * Makes this server the only one of its cluster. This is needed when a majority is lost, because without a majority,
 * the cluster can't commit any changes. The other servers can join again afterwards.
 */
async function goOnAlone(node: StoppedNode, options: RecoverOptions, host: CliHost): Promise<void> {
  const identity = node.log.get(logKeys.identity);
  const storeId = identity === undefined ? null : decodeIdentity(identity).storeId;
  const members = membersOf(node.log);
  const own = members.find(({ id }) => id === storeId);
  if (own === undefined || members.length === 1) throw refused('this server is already the only server of its cluster');
  host.output.error(
    'Changes that only the other servers had are lost. Run `carillon recover --rejoin` on each of them before you start it again.\n',
  );
  if (!(await isConfirmed('Make this server the only one of its cluster? [y/N] ', options, host))) return;
  node.note(
    new Date(),
    `the previous servers of the cluster were ${members.map(({ name, id }) => name || id).join(', ')}`,
  );
  await writeMembers(node.log, [{ ...own, votes: true }]);
  host.output.out('Start the node, which becomes the leader. Other servers can join it with --join or --retry-join.\n');
}

async function isConfirmed(question: string, { yes }: RecoverOptions, { terminal }: CliHost): Promise<boolean> {
  if (yes === true) return true;
  if (terminal.ask === null) throw refused("can't ask for confirmation without a terminal: use --yes");
  return /^y(es)?$/i.test((await terminal.ask(question)).trim());
}

const refused = (problems: string | readonly string[]): CliError => new CliError(problems, exitCodes.refused);

function explained(error: unknown): unknown {
  if (error instanceof StoreDamaged) return refused(withRecoverAdvice(error.message));
  if (!(error instanceof LogDamaged || error instanceof DecodeError)) return error;
  return refused(
    `${error.message}. To repair it: ${BEGIN_ANEW}. If other servers of the cluster are running: ${REJOIN}`,
  );
}
