import type { StringMap } from '../../common/string-map.ts';
import { countLines, joinTail } from '../../common/tail-buffer.ts';
import type { ProcessorName } from '../jobs/executors.ts';
import type { AttemptStart } from '../machine/changes.ts';
import type { AttemptRecord, StopReason } from '../runs/records.ts';
import { outputLimits } from './limits.ts';

export const limits = {
  /** Minimum interval between two timestamps that are stored for the output of an attempt. */
  outputMarkMs: 1_000,
  /** Maximum number of output timestamps per attempt. Together, they take a few hundred bytes. */
  maxOutputMarks: 256,
} as const;

type Processors = Readonly<Record<string, StringMap>> | null;

const logWriters: ReadonlySet<string> = new Set<ProcessorName>(['files', 'log', 'syslog']);

/**
 * Whether the processor writes outputs to a log. Such processors get a longer part of each output than the state
 * stores.
 */
export const isLogProcessor = (processor: string): boolean => logWriters.has(processor);

/**
 * Returns how many bytes at the end of an output the node has to keep. `storedBytes` is the number of bytes that will
 * be stored in the state.
 */
export const getRetainedBytes = (processors: Processors, storedBytes: number): number =>
  Object.keys(processors ?? {}).some(isLogProcessor)
    ? Math.max(storedBytes, outputLimits.outputLimitBytes)
    : storedBytes;

/** Returns the path to which the processor `files` writes the output of an attempt. */
export function outputFile(settings: StringMap, attemptId: string): string {
  const folder = (settings.log_dir ?? '') === '' ? '/var/log/dkron' : settings.log_dir;
  // The ID contains the name of a node, which may contain slashes. The file must still be written to this folder.
  return `${folder}/${attemptId.replaceAll(/[/\0]/g, '_')}.log`;
}

/** The state doesn't know whether the upload has succeeded. */
export const uploadNote = 'The processor s3 uploads the whole output';

/**
 * Says where a longer part of the output is than the state stores. Empty if the job has no processor that receives a
 * longer part.
 */
export function describeLongerOutput(processors: Processors, attemptId: string): string {
  const { files, log, s3, syslog } = processors ?? {};
  if (s3 !== undefined) return uploadNote;
  const places = [
    ...(files === undefined ? [] : [outputFile(files, attemptId)]),
    ...(log === undefined ? [] : ["the node's log"]),
    ...(syslog === undefined ? [] : ['syslog']),
  ];
  if (places.length === 0) return '';
  return `Up to the last ${outputLimits.outputLimitBytes >> 20} MiB are in ${places.join(' and in ')} on the server that was the leader when the run ended`;
}

interface Ended {
  readonly success: boolean;
  readonly output: Uint8Array;
  readonly droppedBytes: number;
  readonly droppedLines?: number;
}

/** Shortens an output to the part that the state stores. The node may have kept a longer part for a log processor. */
export function storedOutput(
  { success, output: before, droppedBytes, droppedLines }: Ended,
  output: Uint8Array,
  storedBytes: number,
): Omit<Ended, 'success'> {
  const cutBytes = output.length - storedBytes;
  if (cutBytes <= 0) return { output, droppedBytes, ...(droppedLines === undefined ? {} : { droppedLines }) };
  // The error message in the first line isn't part of the job's output, so it doesn't count as dropped.
  const errorBytes = success || droppedBytes > 0 ? 0 : before.indexOf(0x0a) + 1;
  const lines = sumOfLines(droppedBytes, droppedLines, output.subarray(errorBytes, cutBytes));
  return {
    output: joinTail([output], storedBytes),
    droppedBytes: droppedBytes + Math.max(0, cutBytes - errorBytes),
    ...(lines === undefined ? {} : { droppedLines: lines }),
  };
}

/**
 * Returns the total number of line breaks that are missing at the start of an output, after another part (`cut`) was
 * dropped. `droppedBytes` and `lines` are the numbers of bytes and line breaks that were already missing before.
 * Returns undefined if nothing was dropped, or if `lines` isn't known.
 */
export function sumOfLines(droppedBytes: number, lines: number | undefined, cut: Uint8Array): number | undefined {
  if (droppedBytes === 0) return cut.length === 0 ? undefined : countLines(cut);
  return lines === undefined ? undefined : lines + countLines(cut);
}

const encoder = new TextEncoder();
const NEWLINE = 10;

const nothing = new Uint8Array(0);

/** Returns the text in UTF-8. The result must not be modified. */
export const encodeText = (text: string): Uint8Array => (text === '' ? nothing : encoder.encode(text));

/** Dkron's messages for jobs without a usable executor. As in Dkron, they don't end in a newline. */
const noExecutor = encodeText(
  'grpc: Error on execution streaming, agent connection was abruptly terminated: rpc error: code = Unknown ' +
    'desc = grpc_agent: No executor defined, nothing to do',
);
const unknownExecutor = encodeText('grpc_agent: Specified executor is not present');

/**
 * Returns the output of an attempt that can't start, because a secret is missing, or because the job's executor is
 * missing or not available on this node. Null if it can start.
 */
export function unstartableOutput(
  { executor, secrets }: Pick<AttemptStart, 'executor' | 'secrets'>,
  executors: ReadonlySet<string>,
): Uint8Array | null {
  if (secrets !== undefined && secrets.problem !== '') return encodeText(`Not started: ${secrets.problem}\n`);
  if (executor === '') return noExecutor;
  return executors.has(executor) ? null : unknownExecutor;
}

/** Outputs of attempts that couldn't start, because their start couldn't be recorded in the journal. */
export const journalFullOutputs = {
  space: encodeText("Not started: the disk of this node's data directory is full. Free some space there.\n"),
  files: encodeText('Not started: this node has too many open files. Raise its limit (ulimit -n, LimitNOFILE=).\n'),
};

export const stoppedBeforeStart = encodeText('Stopped before it was started.\n');

/** Error of attempts that their node terminated because it had lost contact with the leader (guarantee P3). */
export const revokedError = 'stopped: its node lost contact with the leader, which may now run the job elsewhere';
const stopTexts: Readonly<Record<StopReason, string>> = {
  request: 'stopped by request',
  replaced: 'stopped: replaced by a newer run',
};

/** Returns a line that is appended to an output. It starts with a newline if the output doesn't end with one. */
export const lineAfter = (text: string, output: Uint8Array): Uint8Array =>
  encodeText(`${output.length === 0 || output.at(-1) === NEWLINE ? '' : '\n'}${text}\n`);

export const closingLine = (text: string, output: Uint8Array): Uint8Array => lineAfter(`[carillon: ${text}]`, output);

export const stopLine = (reason: StopReason, output: Uint8Array): Uint8Array => closingLine(stopTexts[reason], output);

export const createNotStartedOutput = (reason: StopReason): Uint8Array =>
  encodeText(`[carillon: ${stopTexts[reason]}, before it was started]\n`);

/**
 * When a part of the output was written, by the clock of the node. The part starts at the byte `offset` and ends where
 * the next mark begins.
 */
export interface OutputMark {
  readonly offset: number;
  readonly atMs: number;
}

/**
 * Records when an attempt writes output, in the form of marks. If there are too many marks, the one whose neighbours
 * are closest together in time is removed.
 */
export class OutputClock {
  readonly #marks: OutputMark[];

  constructor(marks: readonly OutputMark[] = []) {
    this.#marks = [...marks];
  }

  /** `keptBytes`: how many bytes at the end of the output are kept. Marks for earlier bytes aren't needed. */
  wrote(offset: number, atMs: number, keptBytes: number): void {
    const marks = this.#marks;
    const last = marks.at(-1);
    if (last !== undefined && atMs - last.atMs < limits.outputMarkMs) return;
    marks.push({ offset, atMs });
    if (marks.length <= limits.maxOutputMarks) return;
    if ((marks[1]?.offset ?? 0) <= offset - keptBytes) marks.shift();
    else marks.splice(leastNeeded(marks), 1);
  }

  /** Returns the marks for the output from the byte `from` on. Decode them with `unpackMarks`. */
  packed(from: number): Uint8Array {
    return packMarks(marksFrom(this.#marks, from));
  }
}

/** Returns the mark for the byte `from`, and all later marks. */
function marksFrom(marks: readonly OutputMark[], from: number): OutputMark[] {
  const next = marks.findIndex(({ offset }) => offset > from);
  return marks.slice(Math.max(0, (next < 0 ? marks.length : next) - 1));
}

/**
 * Returns the index of the mark whose neighbours are closest together in time. The first and last mark are never
 * removed.
 */
function leastNeeded(marks: readonly OutputMark[]): number {
  let [least, leastMs] = [1, Number.POSITIVE_INFINITY];
  for (let at = 1; at < marks.length - 1; at += 1) {
    const pauseMs = (marks[at + 1]?.atMs ?? 0) - (marks[at - 1]?.atMs ?? 0);
    if (pauseMs < leastMs) [least, leastMs] = [at, pauseMs];
  }
  return least;
}

/** Encodes offset and time of each mark as differences from the previous mark, in LEB128 format. */
function packMarks(marks: readonly OutputMark[]): Uint8Array {
  const bytes: number[] = [];
  const push = (value: number): void => {
    let left = value;
    for (; left > 0x7f; left = Math.floor(left / 0x80)) bytes.push((left % 0x80) + 0x80);
    bytes.push(left);
  };
  let before: OutputMark = { offset: 0, atMs: 0 };
  for (const mark of marks) {
    push(mark.offset - before.offset);
    push(mark.atMs - before.atMs);
    before = mark;
  }
  return Uint8Array.from(bytes);
}

/** Decodes marks. It accepts any bytes without throwing, because they may come from another node. */
export function unpackMarks(bytes: Uint8Array): readonly OutputMark[] {
  const numbers: number[] = [];
  let [value, factor] = [0, 1];
  for (const byte of bytes) {
    value += (byte & 0x7f) * factor;
    factor *= 0x80;
    if (byte > 0x7f) continue;
    numbers.push(value);
    [value, factor] = [0, 1];
  }
  const marks: OutputMark[] = [];
  let [offset, atMs] = [0, 0];
  for (let at = 0; at + 1 < numbers.length; at += 2) {
    offset += numbers[at] ?? 0;
    atMs += numbers[at + 1] ?? 0;
    marks.push({ offset, atMs });
  }
  return marks;
}

type Timed = Pick<AttemptRecord, 'startedAtNs' | 'finishedAtNs' | 'outputTimes'>;

/** Whether the attempt was too short to store marks. All its output then has the start time of the attempt. */
export const isBrief = ({ startedAtNs, finishedAtNs }: Omit<Timed, 'outputTimes'>): boolean =>
  finishedAtNs - startedAtNs < BigInt(limits.outputMarkMs) * 1_000_000n;

/**
 * Returns when each part of an attempt's output was written. Empty if the attempt was recorded by a release that
 * didn't store these times.
 */
export function marksOf(attempt: Timed): readonly OutputMark[] {
  if (attempt.outputTimes !== undefined) return unpackMarks(attempt.outputTimes);
  return isBrief(attempt) ? [{ offset: 0, atMs: Number(attempt.startedAtNs / 1_000_000n) }] : [];
}

/** Shown instead of a line's time if the time isn't known. It has the same width. */
const unknown = '-'.padEnd('2026-03-05T04:03:02.001Z '.length);
const latestDateMs = 8.64e15;

const timeText = (atMs: number): string => (atMs <= latestDateMs ? `${new Date(atMs).toISOString()} ` : unknown);

/** Adds the time to the start of each output line, for example `2026-03-05T04:03:02.001Z `. */
export class TimedLines {
  #isAtStart = true;
  #time = { atMs: Number.NaN, bytes: encodeText(unknown) };

  /** `offset`: the position of these bytes in the whole output. */
  write(bytes: Uint8Array, offset: number, marks: readonly OutputMark[]): Uint8Array {
    const pieces: Uint8Array[] = [];
    let [at, next, atMs] = [0, 0, Number.NaN];
    while (at < bytes.length) {
      for (let mark = marks[next]; mark !== undefined && mark.offset <= offset + at; mark = marks[next]) {
        atMs = mark.atMs;
        next += 1;
      }
      if (!Object.is(atMs, this.#time.atMs)) this.#time = { atMs, bytes: encodeText(timeText(atMs)) };
      if (this.#isAtStart) pieces.push(this.#time.bytes);
      const newline = bytes.indexOf(NEWLINE, at);
      const end = newline < 0 ? bytes.length : newline + 1;
      pieces.push(bytes.subarray(at, end));
      this.#isAtStart = newline >= 0;
      at = end;
    }
    return joinTail(pieces, Number.MAX_SAFE_INTEGER);
  }
}
