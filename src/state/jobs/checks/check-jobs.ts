import { filterInSlices, mapInSlices, type TimeSliced } from '../../../common/time-slices.ts';
import { refusalsOfSave } from '../definition/job-refusals.ts';
import { findMailRecipients, locateWarnings, type WarningContext } from '../definition/job-warnings.ts';
import { type Remark, remarks } from '../definition/remarks.ts';
import { describeIgnoredKeys } from '../definition/unknown-keys.ts';
import { isSameSetting } from '../job-changes.ts';
import { inShortSpelling } from '../spelling/short-keys.ts';
import { joinWarnings, mayRunElsewhere, otherNodeNotes, stepNotes } from './chain-checks.ts';
import { describeFirstRun, intervalNotes } from './first-runs.ts';
import type { CheckedJob, JobSet } from './job-set.ts';
import { mailNotes } from './mail-notes.ts';
import { describeNodeChanges } from './node-changes.ts';
import { rateNotes } from './rate-notes.ts';

export const limits = {
  /** Number of warnings, and of notes, about single jobs. More would push the plan off the screen. */
  remarksOnJobs: 20,
  /** Checking this many jobs takes a few milliseconds. */
  checkedJobsPerSlice: 25,
} as const;

export interface JobsCheck {
  /** Why jobs would be refused, or could never succeed. */
  readonly errors: readonly { readonly job: string; readonly text: string }[];
  readonly warnings: readonly string[];
  readonly notes: readonly string[];
  /** What saving does to each job, such as its first run. */
  readonly effects: ReadonlyMap<string, readonly string[]>;
}

/** Checks jobs that are saved together. Servers and `jobs check` only differ in what the context of the set knows. */
export function* checkJobs(set: JobSet): TimeSliced<JobsCheck> {
  const { entries, context } = set;
  const jobs = entries.map(({ job }) => job);
  const mailing = jobs.filter((job) => findMailRecipients(job).length > 0);
  // Several jobs share one warning about the mail server. Repeating it for each would hide the other warnings.
  const ofJobs = mailing.length > 1 ? { ...context, hasMailServer: undefined } : context;
  const checks = yield* mapInSlices(entries, limits.checkedJobsPerSlice, (entry) => checkJob(set, entry, ofJobs));
  const straying = yield* filterInSlices(jobs, limits.checkedJobsPerSlice, (job) => mayRunElsewhere(set, job));
  const shared = [
    ...mailNotes(mailing, context),
    ...otherNodeNotes(straying.map(({ name }) => name)),
    ...(yield* rateNotes(set)),
  ];
  const groups = [checks.flatMap(({ own }) => own), checks.flatMap(({ ofChain }) => ofChain)];
  const texts = (isNote: boolean): readonly string[] => [
    ...groups.flatMap((group) => firstTexts(textsOf(group, isNote))),
    ...textsOf(shared, isNote),
  ];
  return {
    errors: checks.flatMap(({ job, errors }) => errors.map((text) => ({ job, text }))),
    warnings: texts(false),
    notes: texts(true),
    effects: new Map(checks.map(({ job, effects }) => [job, effects])),
  };
}

const textsOf = (all: readonly Remark[], isNote: boolean): readonly string[] =>
  all.filter((remark) => remark.isNote === isNote).map(({ text }) => text);

function firstTexts(texts: readonly string[]): readonly string[] {
  const more = texts.length - limits.remarksOnJobs;
  return more > 0 ? [...texts.slice(0, limits.remarksOnJobs), `and ${more} more`] : texts;
}

function checkJob(set: JobSet, entry: CheckedJob, context: WarningContext) {
  const { job, isShort, isSaved } = entry;
  const { rules, nowMs, allNodes = null, expectedNodes = [] } = set.context;
  const spelled = (text: string): string => (isShort ? inShortSpelling(text) : text);
  const named = (remark: Remark): Remark => ({ ...remark, text: `job ${job.name}: ${remark.text}` });
  const before = isSaved ? set.before(entry) : undefined;
  const refusals = isSaved ? refusalsOfSave(job, () => before, { ...context, nodes: allNodes }) : [];
  const firstRun = isSaved && before?.schedule !== job.schedule ? describeFirstRun(job, rules, nowMs) : null;
  // A server may not know a host that was already down when the server started.
  const isHostAway = ({ name }: Remark): boolean =>
    name === 'noNode' && isSameSetting(set.stored(job.name)?.tags, job.tags);
  const own = [
    ...remarks('unrelatedKey', '', describeIgnoredKeys(entry.unknownKeys, job.executor)),
    ...locateWarnings(job, context),
  ].map((remark) => ({ ...remark, isNote: remark.isNote || isHostAway(remark), text: spelled(remark.text) }));
  const movesNodes = before !== undefined && set.changes(entry, ['tags', 'executor']);
  return {
    job: job.name,
    errors: refusals.map(({ text }) => spelled(text)),
    own: [...(firstRun === null ? [] : intervalNotes(job, rules, firstRun)), ...own].map(named),
    ofChain: [...joinWarnings(set, job), ...stepNotes(set, entry)].map(named),
    effects: [
      ...(firstRun !== null && before === undefined ? [`first run: ${firstRun}`] : []),
      ...(movesNodes ? describeNodeChanges(before, job, expectedNodes) : []),
    ],
  };
}
