import {
  bytes,
  count,
  flag,
  later,
  listOf,
  record,
  type Static,
  type StaticFields,
  sortedStringMap,
  text,
} from '../../../encoding/shapes.ts';
import { oldestLevel, release014Level } from '../../machine/command-levels.ts';
import { ending } from './endings.ts';

/** What a node has measured during an attempt. Undefined if it wasn't measured, for example by an older release. */
export const measurements = record({
  /** Processor time of all processes in ms. */
  cpuMs: later(count()),
  /** Highest memory usage of all processes together, in bytes. */
  memoryBytes: later(count()),
  /** For an HTTP job: the start lines and headers of request and response, and the length of the response body. */
  exchange: later(text()),
  responseBytes: later(count()),
  /** How long an HTTP job has waited on its node for a connection. It doesn't count as part of the attempt. */
  connectionWaitMs: later(count()),
});
export type Measurements = Static<typeof measurements>;

/** The Kubernetes pod in which a job has run. */
const podFacts = record({
  namespace: text(),
  /** Empty if no pod was created. */
  name: text(),
  /** The Kubernetes node. Empty if the pod was never assigned to one. */
  node: text(),
  /** What Kubernetes has reported about the pod, such as `Pulled: Successfully pulled image`. */
  events: listOf(text()),
});
export type PodFacts = Static<typeof podFacts>;

/** Where a password begins in an output, and its length. */
const printedPassword = record({ bytesFromEnd: count(), bytes: count() });
export type PrintedPassword = Static<typeof printedPassword>;

/**
 * The optional part of an attempt's result. The journal of the node, the messages to the leader, the log and the
 * attempt's record all contain these fields, and derive their encodings from this list. Fields are identified by
 * their positions, so new ones must be added at the end.
 */
export const resultDetails = {
  /** Values that are passed to the jobs that follow this one. */
  values: later(sortedStringMap),
  /** When the parts of the output were written. See `marksOf`. Absent if everything was written at the start. */
  outputTimes: later(bytes),
  /** Number of line breaks in the dropped output. Absent if none was dropped, or if its node didn't count them. */
  droppedLines: later(count()),
  measured: later(measurements),
  pod: later(podFacts),
  /** Whether the exit code was one of `nothing_to_do_codes`. The attempt then counts as a success. */
  hadNothingToDo: later(flag),
  /** Absent if a node of an earlier release has run the attempt. Servers of that release ignore it. */
  ending: later(ending),
  /** Set if an application has only accepted the call. It reports the result within this time after the start. */
  resultWithinMs: later(count()),
  /** Set if the host has refused the call with `Retry-After`: the least pause before a retry. */
  retryDelayMs: later(count()),
  /** Whether the attempt has not begun, and waits again: its host refuses everybody, or its node was not connected. */
  isReturned: later(flag),
  /** Set if the output is compressed, to this length. Only servers set it. */
  compressedBytes: later(count()),
  /** A probable error in the job's settings that only its node can notice. It doesn't affect the result. */
  warning: later(text()),
  /** The passwords in the output that must not be quoted. See `quotableOutput`. */
  printedPasswords: later(listOf(printedPassword)),
  /** The plugin that hasn't processed the output. It may have had to remove passwords, so only admins get the output. */
  failedProcessor: later(text()),
};
export type ResultDetails = StaticFields<typeof resultDetails>;

/** The command level that servers need to read each field. */
const levels: { readonly [Name in keyof ResultDetails]-?: number } = {
  values: oldestLevel,
  outputTimes: oldestLevel,
  droppedLines: oldestLevel,
  measured: oldestLevel,
  pod: oldestLevel,
  hadNothingToDo: oldestLevel,
  ending: oldestLevel,
  resultWithinMs: oldestLevel,
  retryDelayMs: oldestLevel,
  isReturned: oldestLevel,
  compressedBytes: oldestLevel,
  warning: oldestLevel,
  printedPasswords: oldestLevel,
  failedProcessor: release014Level,
};
const names = Object.keys(levels) as readonly (keyof ResultDetails)[];

/** Returns the details in `result` that are set, without its other fields. */
export function detailsOf(
  result: { readonly [Name in keyof ResultDetails]: ResultDetails[Name] | undefined },
): ResultDetails {
  const details: { -readonly [Name in keyof ResultDetails]?: unknown } = {};
  for (const name of names) if (result[name] !== undefined) details[name] = result[name];
  return details as ResultDetails;
}

/** Returns the command level that servers need to read the details in `result`. */
export const levelOfDetails = (result: ResultDetails): number =>
  names.reduce((level, name) => (result[name] === undefined ? level : Math.max(level, levels[name])), oldestLevel);

/** Removes the details that servers with this command level can't read. */
export function readableBy<Result extends ResultDetails>(level: number, result: Result): Result {
  if (levelOfDetails(result) <= level) return result;
  const tooNew: readonly string[] = names.filter((name) => levels[name] > level);
  return Object.fromEntries(Object.entries(result).filter(([name]) => !tooNew.includes(name))) as Result;
}
