import { type MonoMs, monoMs, type WallMs } from '../common/units.ts';
import { writeSynchronously } from '../platform/printer.ts';
import { isSystemJournal } from '../platform/system-journal.ts';
import type { Context, LogFields, Logger, LogLevel } from './types.ts';

/** A log message that an actor's thread sends to the thread that writes the log. */
export interface LogLine {
  readonly level: LogLevel;
  readonly at: WallMs;
  readonly actor: string;
  readonly message: string;
  readonly fields: LogFields | null;
}

/** The numeric log levels of pino. */
const LEVEL_NUMBERS: Readonly<Record<LogLevel, number>> = {
  debug: 20,
  info: 30,
  warn: 40,
  error: 50,
  fatal: 60,
};

export interface LoggerOptions {
  readonly actor: string;
  /** Messages below this level are discarded immediately. */
  readonly level: LogLevel;
  readonly now: () => WallMs;
  readonly emit: (line: LogLine) => void;
}

export function makeLogger(options: LoggerOptions): Logger {
  const { actor, now, emit } = options;
  const least = LEVEL_NUMBERS[options.level];
  const at = (level: LogLevel) => {
    if (LEVEL_NUMBERS[level] < least) return () => {};
    return (message: string, fields?: LogFields) => emit({ level, at: now(), actor, message, fields: fields ?? null });
  };
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error'), fatal: at('fatal') };
}

/** Converts a thrown value to text, including the stack trace if there is one. */
export function describeError(error: unknown): string {
  if (error instanceof Error) return error.stack ?? `${error.name}: ${error.message}`;
  return String(error);
}

export type LogFormat = 'text' | 'json';

/** Formats a log line as text, with the level, the message and the actor. */
function readableLine({ level, actor, fields, message }: LogLine): string {
  const mark = level === 'info' ? '' : `${level.toUpperCase()} `;
  const details = Object.entries(fields ?? {}).map(([name, value]) => `${name}=${valueText(value)}`);
  return `${mark}${[message, ...details].join('  ')}  (${actor})\n`;
}

const valueText = (value: unknown): string =>
  typeof value === 'string' && /^[^\s"]+$/.test(value) ? value : JSON.stringify(value);

/** Formats a log line as JSON with the same field names as pino. */
function jsonLine(node: string, line: LogLine): string {
  const { level, at, actor, fields, message } = line;
  return `${JSON.stringify({ level: LEVEL_NUMBERS[level], node, time: at, actor, ...fields, msg: message })}\n`;
}

/** The levels of syslog. */
const PRIORITIES: Readonly<Record<LogLevel, number>> = { debug: 7, info: 6, warn: 4, error: 3, fatal: 2 };

/** The journal of systemd reads the level from the beginning of each line, and removes it there. */
export const withPriority = (level: LogLevel, lines: string): string =>
  lines.replace(/[^\n]+/g, `<${PRIORITIES[level]}>$&`);

/** `isJournal`: whether the line is for the journal of systemd, which adds the time itself. */
export function formatLine(format: LogFormat, isJournal: boolean, node: string, line: LogLine): string {
  const text = format === 'text' ? readableLine(line) : jsonLine(node, line);
  if (isJournal) return withPriority(line.level, text);
  return format === 'text' ? `${new Date(line.at).toTimeString().slice(0, 8)} ${text}` : text;
}

/** Writes a log line synchronously. This is necessary if the thread or process ends directly after it. */
export function writeFatal(descriptor: number, format: LogFormat, node: string, line: LogLine): void {
  writeSynchronously(descriptor, Buffer.from(formatLine(format, isSystemJournal(descriptor), node, line)));
}

const AGAIN_MS = 60_000;
/**
 * Maximum number of problems to remember. If there are more, the oldest one is forgotten. If it still exists, it is
 * logged again earlier than necessary.
 */
const MOST_SUBJECTS = 1_000;

/** Logs a problem that persists only once per minute. If its reason changes, it is logged again immediately. */
export class RepeatedWarnings {
  readonly #context: Pick<Context<never>, 'log' | 'monoNow'>;
  readonly #last = new Map<string, { readonly why: string; readonly until: MonoMs }>();

  constructor(context: Pick<Context<never>, 'log' | 'monoNow'>) {
    this.#context = context;
  }

  warn(subject: string, message: string, fields: { readonly why: string } & Readonly<Record<string, string>>): void {
    const now = this.#context.monoNow();
    const last = this.#last.get(subject);
    if (last?.why === fields.why && now < last.until) return;
    this.#last.delete(subject);
    this.#last.set(subject, { why: fields.why, until: monoMs(now + AGAIN_MS) });
    const [oldest = ''] = this.#last.keys();
    if (this.#last.size > MOST_SUBJECTS) this.#last.delete(oldest);
    this.#context.log.warn(message, fields);
  }

  /** Records that a problem no longer exists. If it recurs, it is logged immediately. */
  ended(subject: string): void {
    this.#last.delete(subject);
  }
}
