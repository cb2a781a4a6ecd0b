import { assertNever } from '../../../src/common/assert.ts';
import type { Entry } from '../../../src/state/machine/log-entries.ts';
import type { EntryVerdict, Findings, FoundEntry, StateFindings } from './examine.ts';

const SHOWN_BYTES = 256;
const SHOWN_CHARACTERS = 1_000;

/** Describes one entry of the log. */
export function entryText({ index, term, bytes, verdict }: FoundEntry): string {
  const shown = Buffer.from(bytes.subarray(0, SHOWN_BYTES)).toString('hex');
  const more = bytes.length > SHOWN_BYTES ? ` and ${bytes.length - SHOWN_BYTES} more bytes` : '';
  return [
    `Entry ${index}, term ${term ?? 'unknown'}, ${bytes.length} bytes: ${verdictText(verdict)}`,
    ...(bytes.length === 0 ? [] : [`  ${shown}${more}`]),
    '',
  ].join('\n');
}

function verdictText(verdict: EntryVerdict): string {
  switch (verdict.type) {
    case 'command':
      return verdict.parts.map(commandText).join('\n  and ');
    case 'empty':
      return 'nothing to apply';
    case 'undecodable':
      return `can't be decoded: ${verdict.reason}`;
    case 'damaged':
      return `damaged: ${verdict.reason}`;
    case 'missing':
      return 'missing';
    default:
      return assertNever(verdict);
  }
}

function commandText({ origin, command }: Entry): string {
  const text = `${command.type}, proposed by ${origin.actor} of node ${origin.node}: ${JSON.stringify(command, plainly)}`;
  return text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS)}…` : text;
}

/**
 * A replacer for `JSON.stringify` that replaces byte arrays with their length. `toJSON` has already converted `value`,
 * so the original is read from the object.
 */
function plainly(this: Readonly<Record<string, unknown>>, key: string, value: unknown): unknown {
  const original = this[key];
  if (original instanceof Uint8Array) return `${original.length} bytes`;
  return typeof value === 'bigint' ? String(value) : value;
}

export const REJOIN = 'carillon recover --rejoin, which copies the log and the state from the other servers';
export const BEGIN_ANEW = 'restore a copy of the whole data directory, or restore a backup into an empty one';
const REBUILD_STATE = 'carillon recover --rebuild-state';
const REBUILD_LOG = 'carillon recover --rebuild-log';

/** Names the entries after `before`, up to and including `last`, such as "entries 6 to 9". Null if there are none. */
export function entryRange(before: number, last: number): string | null {
  if (last <= before) return null;
  return last === before + 1 ? `entry ${last}` : `entries ${before + 1} to ${last}`;
}

/** The entries that the state has applied but the log lacks, such as "entries 6 to 9". Null if there are none. */
export const entriesLackedByLog = ({ log, state }: Pick<Findings, 'log' | 'state'>): string | null =>
  entryRange(log.last, state?.appliedIndex ?? 0);

/**
 * Returns advice on the first problem. Null if there is none. `carillon recover` must accept the options that the
 * advice contains.
 */
export function adviceFor(findings: Findings): string | null {
  const { log, badEntries, others, state } = findings;
  const isAlone = others === 0;
  const applied = state?.appliedIndex ?? 0;
  const isStateDamaged = state !== null && state.difference !== null;
  // Entries that the state has already applied are only needed if the state has to be rebuilt.
  const isNeeded = ({ index, verdict }: FoundEntry): boolean => verdict.type !== 'undecodable' || index > applied;
  const needed = badEntries.filter((entry) => isStateDamaged || isNeeded(entry));
  const [bad] = needed;
  if (bad !== undefined) {
    if (isAlone && needed.length > 1 && !isStateDamaged && applied >= log.last) return REBUILD_LOG;
    const way = isAlone ? `carillon recover --skip-index ${bad.index}` : REJOIN;
    return bad.verdict.type === 'undecodable'
      ? `a newer release may be able to apply the entry; otherwise ${way}`
      : way;
  }
  const lacked = entriesLackedByLog(findings);
  if (isStateDamaged) {
    if (log.compacted === 0 && lacked === null) return REBUILD_STATE;
    if (!isAlone) return REJOIN;
    if (!state.isReadable) return BEGIN_ANEW;
    return `carillon recover --accept-state, or ${BEGIN_ANEW}`;
  }
  if (lacked !== null) return isAlone ? REBUILD_LOG : REJOIN;
  return isAlone && applied < log.compacted ? BEGIN_ANEW : null;
}

/** Describes what was found in the data directory, and what to do about it. */
export function findingsText(findings: Findings): string {
  const { log, badEntries, state } = findings;
  const stored = entryRange(log.compacted, log.last) ?? 'no entries';
  const lines = [`The log contains ${stored}.\n`, ...badEntries.map(entryText)];
  lines.push(...stateLines(state));
  const lacked = entriesLackedByLog(findings);
  if (lacked !== null) lines.push(`The log is missing ${lacked}, which the state has applied.\n`);
  const advice = adviceFor(findings);
  lines.push(advice === null ? 'No problems were found.\n' : `To repair it: ${advice}\n`);
  return lines.join('');
}

function stateLines(state: StateFindings | null): readonly string[] {
  if (state === null) return ['There is no state.\n'];
  const { appliedIndex, difference } = state;
  return [
    ...(appliedIndex === null ? [] : [`The state has applied all entries up to ${appliedIndex}.\n`]),
    ...(difference === null ? [] : [`The state is damaged: ${difference}.\n`]),
    ...damagedJobsLines(state),
  ];
}

export const damagedJobsLines = ({ damagedJobs }: StateFindings): readonly string[] =>
  damagedJobs.length === 0 ? [] : [`The records of these jobs are damaged: ${damagedJobs.join(', ')}\n`];

/** Describes a log that can't be used because of `problem`, and what to do about it. */
export function lostLogText(problem: string, state: StateFindings | null): string {
  const isWhole = state !== null && state.difference === null;
  const own = isWhole ? REBUILD_LOG : BEGIN_ANEW;
  return [
    `The log is lost: ${problem}.\n`,
    ...stateLines(state),
    `To repair it: ${own}. If other servers of the cluster are running: ${REJOIN}\n`,
  ].join('');
}
