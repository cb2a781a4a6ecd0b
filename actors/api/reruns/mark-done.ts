import type { StringMap } from '../../../src/common/string-map.ts';
import { wallNsOf } from '../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  objectOf,
  optional,
  readJson,
  type Schema,
  stringMap,
  text,
} from '../../../src/encoding/json-schema.ts';
import { sortedMap } from '../../../src/encoding/json-writer.ts';
import { selectsJob } from '../../../src/state/jobs/job-selector.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { encodeText } from '../../../src/state/outputs/outputs.ts';
import { pausesInForce } from '../../../src/state/pauses/pauses-in-force.ts';
import { findDatedStep, isStepDate } from '../../../src/state/reruns/dated-steps.ts';
import { followsSuccess } from '../../../src/state/reruns/followers.ts';
import { awaitsAll, childrenOf, readValues } from '../../../src/state/runs/chains/after.ts';
import { markDoneError, runsOfWork } from '../../../src/state/runs/chains/mark-done.ts';
import { StoredOutcomes } from '../../../src/state/runs/history/stored-outcomes.ts';
import { isOutstanding } from '../../../src/state/runs/not-done/not-done-reads.ts';
import { mayAccessJob } from '../access/authentication.ts';
import { writeCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import { findJobOrInstance, type Services } from '../server/services.ts';

export const stepDate: Schema<string> = {
  ...text,
  description:
    'The date of the step, as in `run.date`, or `today` or `yesterday`. If it has several cycles on that day, also the time.',
  example: '"2026-12-24"',
  read(given, field) {
    const date = readJson(text, given, field);
    return isStepDate(date)
      ? date
      : reject(field, `${field} must be a date such as "2026-12-24" or "2026-12-24 01:00"`);
  },
};

/** Applies the rules of `$CARILLON_VALUES`. */
function checkValues(values: StringMap): StringMap {
  const entries = Object.entries(values);
  const broken = entries.find(([name, value]) => /[\r\n]/.test(name + value) || name.includes('='));
  if (broken !== undefined)
    reject('values', `the value ${JSON.stringify(broken[0])} must have a plain name, and a single line`);
  const read = readValues(encodeText(entries.map(([name, value]) => `${name}=${value}\n`).join('')));
  return read.ok ? sortedMap(read.values) : reject('values', `values ${read.error}`);
}

const markedStep = objectOf({
  job: text,
  for: { ...text, description: 'The date and time of the cycle, in the time zone of its chain.' },
  values: stringMap,
  next: {
    ...listOf(
      objectOf({
        job: text,
        awaits_others: { ...flag, description: 'Whether it only starts if its other parents are done too.' },
        paused: { ...flag, description: 'Whether it is paused, so that it waits like after a scheduled run.' },
      }),
    ),
    description: 'The jobs with which the chain continues.',
  },
  hidden_steps: { ...count, description: 'Number of further such jobs, which you may not see.' },
  done: { ...flag, description: 'False after `dry_run`.' },
});

type Reads = Pick<Services, 'state' | 'rules' | 'nowMs'>;

function nextSteps({ state, nowMs }: Reads, job: JobRecord) {
  const pauses = pausesInForce(state, nowMs());
  return childrenOf(state, job)
    .filter(followsSuccess)
    .map((child) => ({
      job: child.name,
      awaits_others: awaitsAll(child),
      paused: pauses.some(({ selector }) => selectsJob(selector, child)),
    }));
}

const markDone = route('POST /v1/jobs/:job/done', {
  id: 'markDone',
  summary: 'Record that a person has done a step, so that its chain continues.',
  access: 'operator of the job',
  body: objectOf({
    for: stepDate,
    values: optional({ ...stringMap, description: 'What the job would have written to `$CARILLON_VALUES`.' }),
    dry_run: optional({ ...flag, description: 'Only return what would happen.' }),
  }),
  invalid: 'run_invalid',
  answers: { 200: ['The step.', markedStep] },
  errors: ['job_not_found', 'step_not_found', 'step_conflict', 'servers_too_old', ...writeCodes],
  handle({ path, body, caller }, services: Reads & Pick<Services, 'writes'>) {
    const { state, rules, nowMs, writes } = services;
    const job = findJobOrInstance(services, path.job);
    if (job.perNode === true) refuse('step_conflict', `each node has its own steps: name one as ${job.name}@NODE`);
    const values = checkValues(body.values ?? {});
    const step = findDatedStep({ state, rules, nowMs: nowMs() }, job, body.for);
    if (typeof step === 'string') return refuse('step_not_found', step);
    const { purpose, follows, localTime } = step;
    const error = markDoneError(state, job, purpose, values);
    if (error !== null) refuse('step_conflict', error);
    // Retention may have deleted the run. Marking it again would start its children a second time.
    const isForgotten = runsOfWork(state, job.name, purpose).length === 0 && !isOutstanding(state, job, purpose);
    if (isForgotten && new StoredOutcomes(state, job.name, rules).of(purpose.forMs)?.kind === 'succeeded')
      refuse('step_conflict', `${job.name} has already succeeded for this cycle`);
    const all = nextSteps(services, job);
    const next = all.filter((child) => mayAccessJob(caller, child.job));
    const shown = { job: job.name, for: localTime, values, next, hidden_steps: all.length - next.length };
    if (body.dry_run === true) return { ...shown, done: false };
    const command = { type: 'markDone', nowNs: wallNsOf(nowMs()), job: job.name, purpose, follows, values } as const;
    return ({ whenDone }) =>
      writes.submit(
        command,
        whenDone(() => ({ ...shown, done: true })),
      );
  },
});

export const markDoneRoutes = [markDone];
