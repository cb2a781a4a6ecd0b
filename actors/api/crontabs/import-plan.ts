import { isDeepStrictEqual } from 'node:util';
import { mapInSlices, runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { jobName } from '../../../src/common/units.ts';
import { InputError, lenientTextOf } from '../../../src/encoding/input-text.ts';
import { type JsonObject, textOf } from '../../../src/encoding/json-object.ts';
import {
  flag,
  integer,
  listOf,
  named,
  objectOf,
  oneOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { cronKinds } from '../../../src/importers/crontab/cron-environment.ts';
import { type Crontab, isVariableLine } from '../../../src/importers/crontab/crontab.ts';
import {
  type ConvertedLine,
  convertLines,
  idsBesideJobs,
  lineIds,
  unusedName,
} from '../../../src/importers/crontab/crontab-jobs.ts';
import { type CrontabOrigin, shown } from '../../../src/importers/crontab/line-job.ts';
import { sourceOfUpload } from '../../../src/importers/crontab/uploaded-crontab.ts';
import { importedYaml } from '../../../src/importers/imported-yaml.ts';
import { describeHarmless } from '../../../src/importers/tracked-value.ts';
import { zoneNames } from '../../../src/schedule/time-zones.ts';
import { decodeJob, explain, submittedJob } from '../../../src/state/jobs/definition/job-json.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { readJob } from '../../../src/state/jobs/spelling/read-job.ts';
import { type Caller, mayAccessJob } from '../access/authentication.ts';
import { refuseDraft, refuseMistakes } from '../jobs/job-checks.ts';
import { decodeBody, findWarnings } from '../jobs/jobs.ts';
import { describeError } from '../server/errors.ts';
import { reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import { computeNextRun, type Services } from '../server/services.ts';
import { CrontabJobs } from './crontab-jobs.ts';

export const limits = {
  /** The whole crontab is parsed in one turn. */
  uploadedCrontabBytes: 64 << 10,
  /** Maximum number of commands and invalid lines. Nobody reviews a longer plan on one page. */
  uploadedCrontabLines: 200,
  /** Maximum length of a line. Some patterns of the importer take quadratic time, and Debian's cron only allows 1,000. */
  uploadedLineCharacters: 2_000,
  /** Maximum number of lines that set variables. Each job repeats them. */
  uploadedVariables: 50,
  /** Maximum length of the variables and comments of one command, which is converted in one turn. */
  uploadedContextCharacters: 8_000,
} as const;

const crontabInvalid = describeError('crontab_invalid', 400, 'The crontab cannot be converted: see the message.');

/** Each job repeats these texts. */
const shortText = { ...text, maxLength: 255 };

const uploadSchema = objectOf({
  text: optional({ ...text, description: 'The crontab.' }),
  base64: optional({ ...text, description: 'Instead of `text`: the bytes of a file, which need not be UTF-8.' }),
  name: {
    ...shortText,
    default: 'pasted',
    description: 'Name of the file. It identifies a crontab with a column for users.',
  },
  node: { ...shortText, description: 'The node that will run the jobs.' },
  user: {
    ...shortText,
    default: '',
    description: 'The user of the crontab. Required unless it has a column for users.',
  },
  system: optional({ ...flag, description: 'Whether the sixth column is a user. Default: detected.' }),
  timezone: optional({ ...text, description: 'Time zone of the schedules. Default: that of the cluster.' }),
  cron: { ...oneOf(cronKinds), default: 'debian', description: 'The cron that the crontab was written for.' },
});

const lineSchema = objectOf({
  line: integer(1),
  text,
  state: {
    ...oneOf(['new', 'name_taken', 'imported', 'refused']),
    description:
      '`name_taken`: another job has its usual name, so it gets a number. `imported`: the line already has a job. `refused`: it cannot be converted.',
  },
  explanation: optional({ ...text, description: 'Why the line is refused, or how its job differs from it.' }),
  existing_job: optional({ ...text, description: 'The job of the line, or the one that has its usual name.' }),
  job: optional({
    ...objectOf({
      name: text,
      schedule: text,
      next: optional(time),
      yaml: { ...text, description: 'The job as in a job file.' },
      json: { ...text, description: 'The body for `POST /v1/jobs`.' },
    }),
    description: 'The job to create. Only with `new` and `name_taken`.',
  }),
});

type PlannedLine = ValueOf<typeof lineSchema>;

const planSchema = named(
  'CrontabPlan',
  objectOf({
    system: { ...flag, description: 'Whether the sixth column was read as a user.' },
    lines: listOf(lineSchema),
    notes: { ...listOf(text), description: 'What the jobs do differently than cron, and warnings about them.' },
  }),
);

type Reads = Pick<
  Services,
  'after' | 'cluster' | 'jobIndex' | 'node' | 'nowMs' | 'requests' | 'rules' | 'secretKeys' | 'state'
>;

const planImport = route('POST /v1/crontab-files', {
  id: 'convertCrontab',
  summary: 'Convert a crontab to jobs, and compare them with the existing ones. Nothing is stored.',
  access: 'operator of their jobs',
  body: uploadSchema,
  invalid: crontabInvalid,
  answers: { 200: ['The plan.', planSchema] },
  handle({ body, caller }, services: Reads) {
    const { name, node, user, system, cron: kind, timezone = services.rules.defaultTimezone() } = body;
    if (node === '') reject('node', 'name the node that will run the jobs');
    if (body.timezone !== undefined && !zoneNames.has(timezone))
      reject('timezone', `unknown time zone ${timezone}; expected a name such as Europe/Berlin`);
    const upload = { text: checkLines(textIn(body)), name, node, user, hasUsers: system, kind, timezone };
    const { crontab, origin, hasUsers } = sourceOfUpload(upload);
    checkSize(crontab);
    if (user === '' && crontab.entries.some((entry) => entry.user === null))
      reject('user', 'the crontab has no column for users: name the user that it belongs to');
    return ({ answer }) =>
      services.requests.hasMailServer((hasMailServer) =>
        services.jobIndex((index) => {
          const known = new CrontabJobs(index, services.state, services.cluster.members());
          const plan = planLines(services, { caller, origin, known, hasMailServer }, crontab);
          runInSlices(plan, services.after, (planned) => answer({ system: hasUsers, ...planned }));
        }),
      );
  },
});

const useCommandLine = "import it with 'carillon jobs import'";

function textIn({
  text: typed,
  base64,
}: {
  readonly text?: string | undefined;
  readonly base64?: string | undefined;
}): string {
  if ((typed === undefined) === (base64 === undefined)) reject('text', 'expected either text or base64');
  const bytes = base64 === undefined ? Buffer.from(typed ?? '') : Buffer.from(base64, 'base64');
  if (bytes.length > limits.uploadedCrontabBytes)
    reject('text', `the crontab is larger than ${limits.uploadedCrontabBytes >> 10} KiB: ${useCommandLine}`);
  try {
    return lenientTextOf(bytes, limits.uploadedCrontabBytes);
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    return reject('text', `the crontab ${error.message}`);
  }
}

/** Parsing copies the variables for each command, so they are counted before. */
function checkLines(crontab: string): string {
  const lines = crontab.split('\n');
  const long = lines.findIndex((line) => line.length > limits.uploadedLineCharacters);
  if (long >= 0)
    reject('text', `line ${long + 1} has more than ${limits.uploadedLineCharacters} characters: ${useCommandLine}`);
  if (lines.filter(isVariableLine).length > limits.uploadedVariables)
    reject('text', `the crontab sets more than ${limits.uploadedVariables} variables: ${useCommandLine}`);
  return crontab;
}

function checkSize({ entries, unread }: Crontab): void {
  if (entries.length + unread.length > limits.uploadedCrontabLines)
    reject('text', `the crontab has more than ${limits.uploadedCrontabLines} lines with commands: ${useCommandLine}`);
  const large = entries.find(
    ({ variables, comments }) => [...variables, comments].flat().join('').length > limits.uploadedContextCharacters,
  );
  if (large !== undefined)
    reject(
      'text',
      `the variables and comments of line ${large.line} have more than ${limits.uploadedContextCharacters} characters: ${useCommandLine}`,
    );
}

/** Each line takes a few milliseconds, so it has its own slice. */
function* planLines(
  services: Reads,
  context: Context,
  { entries, unread }: Crontab,
): TimeSliced<Omit<ValueOf<typeof planSchema>, 'system'>> {
  const { origin, known, caller } = context;
  const scheduleOfJob = (id: string): string | undefined => {
    const imported = known.ofLine(origin.host, { source: origin.source, id });
    return imported && services.state.job(imported.name)?.schedule;
  };
  const usualIds = lineIds(entries);
  const usual = yield* convertEach(entries, usualIds, origin);
  const ids = idsBesideJobs(usual.converted, scheduleOfJob);
  const { converted, names } = isDeepStrictEqual(ids, usualIds) ? usual : yield* convertEach(entries, ids, origin);
  const withoutLine = known.ofOtherLines(origin.host, origin.source, new Set(ids)).map(({ name }) => name);
  const planner = new ImportPlanner(services, context, names);
  const planned = yield* mapInSlices(converted, 1, (line) => planner.plan(line));
  return {
    lines: [...planned, ...unread.map((line) => refusedLine(line, line.reason))].sort((a, b) => a.line - b.line),
    notes: [
      ...describeJobsWithoutLine(withoutLine.filter((name) => mayAccessJob(caller, name))),
      ...planner.notes,
      ...describeHarmless(converted.flatMap(({ harmless }) => harmless)),
    ],
  };
}

/** The ID of a line depends on the other lines, so it is given. */
function* convertEach(entries: Crontab['entries'], ids: readonly string[], origin: CrontabOrigin) {
  const names = new Set<string>();
  const slices = yield* mapInSlices(entries.entries(), 1, ([at, entry]) =>
    convertLines({ entries: [{ ...entry, markedId: ids[at] ?? null }], unread: [] }, origin, names),
  );
  return { converted: slices.flat(), names };
}

/** A line whose command was edited counts as new, and its former job would run beside the new one. */
const describeJobsWithoutLine = (names: readonly string[]): readonly string[] =>
  names.length === 0
    ? []
    : [
        `An earlier import has created jobs for commands that are not in this text: ${names.join(', ')}. If you have edited these commands, delete their old jobs`,
      ];

/** Says in what the job of a line differs from the one that the line would get now. Undefined if they agree. */
function describeDifferences(stored: JobRecord, converted: JsonObject): string | undefined {
  const decoded = decodeJob(Buffer.from(JSON.stringify(readJob(converted).job)));
  if (!decoded.ok) return undefined;
  const fresh = submittedJob(decoded.value);
  const differences = [
    ...(stored.schedule === fresh.schedule ? [] : ['another schedule']),
    ...(stored.timezone === fresh.timezone ? [] : ['another time zone']),
    ...(isDeepStrictEqual({ ...stored.executorConfig }, { ...fresh.executorConfig })
      ? []
      : ['other variables or settings']),
  ];
  return differences.length === 0 ? undefined : `its job has ${differences.join(' and ')}`;
}

type Line = Pick<PlannedLine, 'line' | 'text'>;

const placeOf = ({ line, text: written }: Line): Line => ({ line, text: shown(written) });

const refusedLine = (line: Line, explanation: string): PlannedLine => ({
  ...placeOf(line),
  state: 'refused',
  explanation,
});

interface Context {
  readonly caller: Caller | null;
  readonly origin: CrontabOrigin;
  readonly known: CrontabJobs;
  readonly hasMailServer: boolean | undefined;
}

/** Decides for each line whether it gets a job. No planned job has the name of an existing one. */
class ImportPlanner {
  readonly notes = new Set<string>();
  readonly #services: Reads;
  readonly #context: Context;
  readonly #names: Set<string>;

  /** `names`: the usual names of all jobs of the crontab. */
  constructor(services: Reads, context: Context, names: Set<string>) {
    this.#services = services;
    this.#context = context;
    this.#names = names;
  }

  plan({ entry, id, job, problem, differences }: ConvertedLine): PlannedLine {
    const { caller, origin, known } = this.#context;
    const imported = known.ofLine(origin.host, { source: origin.source, id });
    if (imported !== undefined) {
      const stored = mayAccessJob(caller, imported.name) ? this.#services.state.job(imported.name) : undefined;
      const explanation = stored === undefined || job === null ? undefined : describeDifferences(stored, job);
      return { ...placeOf(entry), state: 'imported', existing_job: stored?.name, explanation };
    }
    if (job === null)
      return refusedLine(entry, problem || "'carillon jobs import --switch' has turned it into a comment");
    const planned = this.#planJob(entry, job);
    if (planned.job !== undefined) for (const note of differences) this.notes.add(note);
    return planned;
  }

  #planJob(line: Line, converted: JsonObject): PlannedLine {
    const services = this.#services;
    const { caller, hasMailServer } = this.#context;
    const ownName = textOf(converted, 'name');
    const usualName = mayAccessJob(caller, ownName) ? ownName : `${caller?.jobs ?? ''}${ownName}`;
    const name = this.#freeName(usualName);
    const job = { ...converted, name };
    const { job: definition, problems } = readJob(job);
    if (problems.length > 0) return refusedLine(line, problems.join('; '));
    const json = JSON.stringify(definition);
    const decoded = decodeBody(Buffer.from(json), services);
    if (!decoded.ok) return refusedLine(line, explain(decoded));
    const failure =
      refuseDraft(services, caller, decoded.value) ?? refuseMistakes(services, submittedJob(decoded.value), decoded);
    if (failure !== null) return refusedLine(line, failure.explanation ?? failure.message ?? failure.code);
    const submitted = submittedJob(decoded.value);
    for (const warning of findWarnings(services, submitted, { unknownKeys: decoded.unknownKeys, hasMailServer }))
      this.notes.add(`Line ${line.line}: ${warning.text}`);
    const next = computeNextRun(services, submitted);
    return {
      ...placeOf(line),
      state: name === usualName ? 'new' : 'name_taken',
      existing_job: name === usualName ? undefined : usualName,
      job: {
        name,
        schedule: submitted.schedule,
        next: next === null ? undefined : formatInstant(next),
        yaml: importedYaml(job),
        json,
      },
    };
  }

  #freeName(usualName: string): string {
    const isTaken = (name: string): boolean => isJobName(name) && this.#services.state.job(jobName(name)) !== undefined;
    // The job is refused in this case, and the refusal must not reveal whether the name exists.
    if (!mayAccessJob(this.#context.caller, usualName)) return usualName;
    let name = usualName;
    while (isTaken(name)) name = unusedName(usualName, this.#names);
    return name;
  }
}

export const importPlanRoutes = [planImport];
