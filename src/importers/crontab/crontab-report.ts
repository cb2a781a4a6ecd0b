import type { ConfigHost } from '../../config/host.ts';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { findPasswordsInVariable, maskPasswords } from '../../state/secrets/masked-command.ts';
import { type CronEntry, carriageReturn } from './crontab.ts';
import { anacrontab, type MachineFiles } from './crontab-files.ts';
import { asLines, type ConvertedLine, convertLines, lineHash } from './crontab-jobs.ts';
import { findLinesIgnoredByCron, type IgnoredLines, whyIgnored } from './ignored-crontabs.ts';
import { type Need, needsOf, testCommands } from './job-needs.ts';
import { type MachineSource, sourcesOfMachine } from './machine-crontabs.ts';
import type { ReportedLine } from './reported-lines.ts';

export interface CrontabReport {
  readonly lines: readonly ReportedLine[];
  /** What the jobs will do differently from cron, one sentence each. */
  readonly notes: readonly string[];
  /** The jobs for the lines that are `ready`. Their commands contain the passwords. */
  readonly jobs: readonly JsonObject[];
}

/** The host whose crontabs are reported. */
export interface ReportedHost {
  readonly files: MachineFiles;
  /** The name of its node. */
  readonly node: string;
  readonly config: ConfigHost;
  readonly nowMs: number;
  /**
   * Runs a shell command as a user of the host, and returns its output. Returns null if that is impossible, so that
   * nothing is known about the files of this user.
   */
  readonly runAs: (user: string, command: string) => Promise<string | null>;
}

export const readSources = ({ files, node, config }: Pick<ReportedHost, 'files' | 'node' | 'config'>) =>
  sourcesOfMachine(files, node, {}, config);

/** A line that was converted to a job, which may still be impossible to run. */
interface Candidate {
  readonly source: MachineSource;
  readonly converted: ConvertedLine;
}

const placeOf = ({ source, converted }: Candidate): string => `${source.of.path} ${converted.entry.line}`;

/** Reports all lines of a host's crontabs. */
export async function reportCrontabs(host: ReportedHost): Promise<CrontabReport> {
  const sources = readSources(host);
  const ignored = findLinesIgnoredByCron(sources, host.files, host.nowMs);
  const names = new Set<string>();
  const candidates = sources.flatMap((source) =>
    convertLines(source.crontab, source.origin, names).map((converted) => ({ source, converted })),
  );
  const dead = await findDeadLines(candidates, host);
  const reported = candidates.map((candidate) => ({
    candidate,
    line: describeLine(candidate, ignored, dead.get(placeOf(candidate)), host.files),
  }));
  const ready = reported.filter(({ line }) => line.state === 'ready').map(({ candidate }) => candidate);
  const differences = ready.flatMap(({ converted }) => converted.differences);
  const zones = sources.flatMap(({ origin }) => origin.cron.notes);
  return {
    lines: [...reported.map(({ line }) => line), ...sources.flatMap(unreadLines)],
    notes: [...new Set([...zones, ...differences])],
    jobs: ready
      .map(({ converted }) => converted.job)
      .filter((job) => job !== null)
      .map(withTexts),
  };
}

/** Returns the jobs that the comments would become if they were lines again. */
export const replacedJobs = (sources: readonly MachineSource[]): readonly JsonObject[] =>
  sources
    .flatMap(({ crontab, origin }) => {
      const entries = asLines(crontab).entries.filter((_, index) => crontab.entries[index]?.isSwitched);
      return convertLines({ ...crontab, entries }, origin, new Set());
    })
    .flatMap(({ job }) => (job === null ? [] : [withTexts(job)]));

/** In YAML, `shell: true` is read as a text, but in JSON, it must be one. */
function withTexts(job: JsonObject): JsonObject {
  const config = Object.entries(isJsonObject(job.executor_config) ? job.executor_config : {});
  return { ...job, executor_config: Object.fromEntries(config.map(([key, value]) => [key, String(value)])) };
}

function describeLine(
  { source, converted }: Candidate,
  ignored: readonly IgnoredLines[],
  missing: string | undefined,
  files: MachineFiles,
): ReportedLine {
  const { entry, id, job, problem } = converted;
  const user = entry.user ?? source.origin.user;
  const command = maskPasswords(entry.command.trimEnd());
  const why = whyIgnored(ignored, source.of.path, user);
  const line = {
    path: source.of.path,
    line: entry.line,
    source: source.origin.source,
    id,
    hash: lineHash(entry),
    schedule: entry.schedule.join(' '),
    user,
    command,
    hasPassword:
      command !== entry.command.trimEnd() ||
      [...entry.variables].some(([name, value]) => findPasswordsInVariable(name, value).length > 0),
  };
  if (entry.isSwitched) return { ...line, state: 'switched', reason: '' };
  if (!source.origin.homes.has(user)) return { ...line, state: 'dead', reason: `the user ${user} doesn't exist` };
  if (entry.endsWithCarriageReturn) return { ...line, state: 'dead', reason: carriageReturn };
  if (why !== undefined) return { ...line, state: 'ignored', reason: why };
  if (entry.schedule[0] === '@reboot') return { ...line, state: 'reboot', reason: 'it runs when the host starts' };
  if (leavesWorkToSystemd(entry) && !files.isMissing('/run/systemd/system'))
    return { ...line, state: 'ignored', reason: 'it does nothing on hosts with systemd, where a timer does its work' };
  if (job === null) return { ...line, state: 'invalid', reason: problem };
  if (missing !== undefined) return { ...line, state: 'dead', reason: missing };
  return startsDaemon(entry)
    ? { ...line, state: 'daemon', reason: 'it starts a background process. Create a systemd service for it instead' }
    : { ...line, state: 'ready', reason: '' };
}

/**
 * Whether the line only works on hosts without systemd, like many lines from packages of Debian:
 * `test -e /run/systemd/system || /sbin/e2scrub_all` or `test ! -d /run/systemd/system && certbot renew`. As a job, some
 * of these lines would always fail, because of their condition.
 */
const leavesWorkToSystemd = ({ command }: CronEntry): boolean =>
  /^\s*(?:test|\[)\s+-[de]\s+\/run\/systemd\/system\s*\]?\s*\|\||!\s+-[de]\s+\/run\/systemd\/system\b[^|;]*(?:&&|;\s*then\b)/.test(
    command,
  );

/** Whether the command ends with `&`, so that it leaves a process in the background. */
const startsDaemon = ({ command }: CronEntry): boolean => /(?<![&>\\])&\s*(?:disown\s*)?\)?\s*$/.test(command);

/** Returns the lines that are no valid crontab lines. Anacron runs some lines that can't be converted to jobs. */
const unreadLines = ({ of, crontab, origin }: MachineSource): readonly ReportedLine[] =>
  crontab.unread.map(({ line, text, reason }) => {
    const command = maskPasswords(text);
    return {
      path: of.path,
      line,
      source: origin.source,
      id: '',
      hash: '',
      schedule: '',
      user: of.user ?? '',
      command,
      hasPassword: command !== text,
      state: of.path === anacrontab ? 'invalid' : 'ignored',
      reason,
    };
  });

/**
 * Returns the program in a condition such as `[ -x /usr/sbin/report ] && …`. If a package was removed, but not its
 * configuration, such lines remain, and do nothing.
 */
function requiredProgram({ command }: CronEntry): readonly Need[] {
  const [, path] = /^\s*(?:test|\[)\s+-x\s+(\/[\w./+-]+)\s+(?:\]\s*)?&&/.exec(command) ?? [];
  return path === undefined ? [] : [{ what: `the program ${path}`, test: `[ -x ${path} ]` }];
}

/**
 * Returns the lines whose program or folder doesn't exist, with the reason. The user of the line looks for the files,
 * because crontabs may name any shell, and users' shells must not run as root.
 */
async function findDeadLines(
  candidates: readonly Candidate[],
  { runAs }: ReportedHost,
): Promise<ReadonlyMap<string, string>> {
  const needs = candidates.flatMap((candidate) => {
    const { job, entry } = candidate.converted;
    if (job === null) return [];
    const config = isJsonObject(job.executor_config) ? job.executor_config : {};
    return [...needsOf(job), ...requiredProgram(entry)].map((need) => ({
      ...need,
      user: textOf(config, 'su'),
      place: placeOf(candidate),
    }));
  });
  const dead = new Map<string, string>();
  const check = async (user: string): Promise<void> => {
    const own = needs.filter((need) => need.user === user);
    const tests = [...new Set(own.map(({ test }) => test))];
    const missing = new Set<string | undefined>();
    for (const command of testCommands(tests)) {
      const output = await runAs(user, command);
      for (const index of output?.split('\n') ?? []) missing.add(tests[Number(index || 'NaN')]);
    }
    for (const { test, what, place } of own) {
      if (missing.has(test) && !dead.has(place)) dead.set(place, `${what} doesn't exist, or ${user} can't use it`);
    }
  };
  await Promise.all([...new Set(needs.map(({ user }) => user))].map(check));
  return dead;
}
