import { createHash } from 'node:crypto';
import { stringify } from 'yaml';
import { decodeLeniently } from '../../encoding/input-text.ts';
import { isJsonObject, type JsonObject } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { sixFields } from '../../schedule/parse.ts';
import { crontabKey } from '../../state/crontabs/crontab-key.ts';
import { importedYaml } from '../imported-yaml.ts';
import { type Conclusion, describeHarmless, Refusal } from '../tracked-value.ts';
import { type CronEntry, type Crontab, trackLine } from './crontab.ts';
import { readable } from './foreign-bytes.ts';
import { type CrontabOrigin, crontabId, type IdentifiedCrontab, jobOf, shown } from './line-job.ts';

export const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 8);

const lineId = (command: string, number: number): string => hashOf(`${number}\0${command}`);

export const lineHash = ({ schedule, user, command, variables }: CronEntry): string =>
  hashOf(JSON.stringify([schedule, user, command, [...variables].sort()]));

const hasOldMark = ({ isSwitched, markedId }: CronEntry): boolean => isSwitched && markedId === null;

/**
 * Returns an ID for each line. It is a hash of the line's command. If several lines have the same command, they are
 * numbered, and the number is part of the hash. Lines that `--switch` commented out keep their IDs, even if a line with
 * the same command is added.
 */
export function lineIds(entries: readonly CronEntry[]): readonly string[] {
  const marked = new Set(entries.map(({ markedId }) => markedId));
  const numbers = new Map<string, number>();
  const newId = (command: string): string => {
    const number = (numbers.get(command) ?? 0) + 1;
    numbers.set(command, number);
    const id = lineId(command, number);
    return marked.has(id) ? newId(command) : id;
  };
  const ids = new Map<CronEntry, string>();
  // Marks of older releases have no ID, so the IDs of their lines are computed again. To get the same IDs as when
  // `--switch` wrote the marks, only the lines that existed then are numbered at first: the marked ones, and those that
  // can't be imported and therefore have no mark.
  const commands = new Set(entries.filter(hasOldMark).map(({ command }) => command));
  const wasNumbered = (entry: CronEntry): boolean =>
    commands.has(entry.command) && (entry.isSwitched || !wasImportable(entry));
  const oldFirst = [...entries].sort((a, b) => Number(wasNumbered(b)) - Number(wasNumbered(a)));
  for (const entry of oldFirst) ids.set(entry, entry.markedId ?? newId(entry.command));
  return entries.map((entry) => ids.get(entry) ?? '');
}

/**
 * Returns the IDs for an import that leaves existing jobs unchanged. `lineIds` numbers equal commands in their order, so a
 * line that is inserted above would get the job of the old one. Here, a line keeps the job that has its schedule.
 */
export function idsBesideJobs(
  lines: readonly ConvertedLine[],
  scheduleOfJob: (id: string) => string | undefined,
): readonly string[] {
  const ids = new Map<ConvertedLine, string>();
  const unmarked = lines.filter(({ entry }) => !entry.isSwitched);
  const marked = new Set(lines.flatMap(({ entry, id }) => (entry.isSwitched ? id : [])));
  for (const command of new Set(unmarked.map(({ entry }) => entry.command))) {
    const equal = unmarked.filter(({ entry }) => entry.command === command);
    const free: string[] = [];
    for (
      let number = 1;
      free.length < equal.length || scheduleOfJob(lineId(command, number)) !== undefined;
      number += 1
    )
      if (!marked.has(lineId(command, number))) free.push(lineId(command, number));
    const assign = (isSuitable: (id: string, line: ConvertedLine) => boolean): void => {
      for (const line of equal.filter((one) => !ids.has(one))) {
        const at = free.findIndex((id) => isSuitable(id, line));
        for (const id of at < 0 ? [] : free.splice(at, 1)) ids.set(line, id);
      }
    };
    assign((id, { job }) => job !== null && scheduleOfJob(id) === job.schedule);
    assign(() => true);
  }
  return lines.map((line) => ids.get(line) ?? line.id);
}

/** The releases that wrote marks without IDs couldn't require both day fields to match. */
function wasImportable({ schedule }: CronEntry): boolean {
  const translated = sixFields(schedule);
  return translated.ok && !translated.hasAddedPlus;
}

/** Treats the lines that `--switch` commented out as normal lines with the same IDs, so that they can be converted. */
export function asLines(crontab: Crontab): Crontab {
  const ids = lineIds(crontab.entries);
  const entries = crontab.entries.map((entry, index) => ({
    ...entry,
    isSwitched: false,
    markedId: ids[index] ?? null,
  }));
  return { ...crontab, entries };
}

/** The result of an import, ready to be printed. */
export interface ImportedJobs {
  /** YAML documents for `jobs apply`. Lines or jobs that can't be converted are comments, with the reason. */
  readonly text: string;
  readonly jobs: number;
  /** Notes about what the jobs do differently than before, one sentence each. */
  readonly notes: readonly string[];
}

/** A line of a crontab, and the job that can replace it. */
export interface ConvertedLine extends Conclusion {
  readonly entry: CronEntry;
  readonly id: string;
  /** Null if `--switch` has already commented out the line, or if it can't be converted. */
  readonly job: JsonObject | null;
  /** Why the line can't be converted. Empty if it can. */
  readonly problem: string;
}

/** `names`: job names that are already in use. The names of the new jobs are added. */
export function convertLines(
  { entries }: Crontab,
  origin: CrontabOrigin,
  names: Set<string>,
): readonly ConvertedLine[] {
  const ids = lineIds(entries);
  return entries.map((entry, index) => {
    const id = ids[index] ?? '';
    const unconverted = { entry, id, job: null, problem: '', harmless: [], differences: [] };
    if (entry.isSwitched) return unconverted;
    const line = trackLine(entry);
    try {
      const { name, ...settings } = jobOf(line, { id, hash: lineHash(entry), number: entry.line }, origin);
      return { ...unconverted, ...line.conclude(), job: { name: unusedName(name, names), ...settings } };
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      return { ...unconverted, problem: error.message };
    }
  });
}

/** `names`: as for `convertLines`. */
export function importCrontab(
  crontab: Crontab,
  origin: CrontabOrigin,
  names: Set<string>,
): ImportedJobs & { readonly definitions: readonly JsonObject[] } {
  const lines = convertLines(crontab, origin, names);
  const documents = lines.map(({ entry, job, problem }) => ({
    line: entry.line,
    text:
      job !== null ? `---\n${notesOf(entry, job)}${importedYaml(job)}` : problem === '' ? '' : comment(entry, problem),
  }));
  const others = crontab.unread.map((line) => ({ line: line.line, text: comment(line, line.reason) }));
  const sorted = [...documents, ...others].sort((a, b) => a.line - b.line).map(({ text }) => text);
  const leftOut = describeHarmless(lines.flatMap(({ harmless }) => harmless)).map((text) => `# ${text}\n`);
  const definitions = lines.map(({ job }) => job).filter((job) => job !== null);
  const notes = [...new Set(lines.flatMap(({ differences }) => differences))];
  return { text: [...sorted, ...leftOut].join(''), jobs: definitions.length, definitions, notes };
}

/**
 * Returns a YAML document which declares that the documents after it contain all jobs of this crontab. It also lists
 * the lines that `--switch` has commented out, so that `jobs apply` neither changes nor deletes their jobs.
 */
export function scopeDocument({ entries }: Crontab, origin: IdentifiedCrontab): string {
  const ids = lineIds(entries);
  const switched = ids.filter((_, index) => entries[index]?.isSwitched);
  const scope = { prune: { [crontabKey]: crontabId(origin) }, ...(switched.length === 0 ? {} : { switched }) };
  const about =
    switched.length === 0
      ? ''
      : '# Jobs of lines that --switch commented out in cron are listed under "switched". They are neither changed nor deleted.\n';
  return `---\n# 'jobs apply --prune' deletes jobs of this crontab that are missing below.\n${about}${stringify(scope)}`;
}

const comment = ({ line, text }: Pick<CronEntry, 'line' | 'text'>, reason: string): string =>
  `# NOT IMPORTED, line ${line}: ${shown(text)}\n#   ${reason}\n`;

function notesOf({ line, text }: CronEntry, job: JsonObject): string {
  const input = isJsonObject(job.executor_config) ? job.executor_config.payload : undefined;
  const payload =
    typeof input === 'string'
      ? `# payload is passed to standard input: ${visible(JSON.stringify(readable(decodeLeniently(Buffer.from(input, 'base64')))))}\n`
      : '';
  return `# line ${line}: ${shown(text)}\n${payload}`;
}

/** The next number for each wanted name in a set, because thousands of lines can run the same program. */
const nextNumbers = new WeakMap<ReadonlySet<string>, Map<string, number>>();

/** Adds the returned name to `names`. No name may be removed from it between two calls. */
export function unusedName(wanted: string, names: Set<string>): string {
  const numbers = nextNumbers.get(names) ?? new Map<string, number>();
  nextNumbers.set(names, numbers);
  let name = wanted;
  for (let number = numbers.get(wanted) ?? 2; names.has(name); number += 1) {
    name = `${wanted}-${number}`;
    numbers.set(wanted, number + 1);
  }
  names.add(name);
  return name;
}
