import { oncePerKey } from '../../../src/common/caches.ts';
import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { attemptIdOf, type JobName, jobName, type NodeName, wallMs } from '../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  objectOf,
  oneOf,
  optional,
  type Schema,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { placeTest, runsOnlyOn } from '../../../src/state/nodes/job-places.ts';
import { notDoneParts } from '../../../src/state/runs/not-done/long-lists.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import { firstUndonePlans, lastUndonePlans } from '../../../src/state/runs/not-done/undone-plans.ts';
import { UnreadPlans } from '../../../src/state/runs/not-done/unread-plans.ts';
import type { AttemptRecord, UnplacedWork } from '../../../src/state/runs/records.ts';
import { rowActions } from '../access/actions.ts';
import type { Caller } from '../access/authentication.ts';
import { nodeStates, nodeStateTitles } from '../jobs/nodes/node-groups.ts';
import { workOnNode } from '../jobs/nodes/read-nodes.ts';
import { RerunOffers } from '../reruns/rerun-offers.ts';
import { usualDurations } from '../runs/attempt-texts.ts';
import { listedMarks, listedMarksJson } from '../runs/launch-schemas.ts';
import type { AgendaServices } from '../schedules/agenda-routes.ts';
import { timeOf } from '../server/answers.ts';
import { route } from '../server/route.ts';
import type { ClusterMember } from './cluster-view.ts';
import { lastResultOn, lastResultSchema } from './last-results.ts';
import { findMember, isRunning } from './members.ts';
import { type NextStart, readNextStarts } from './next-starts.ts';

const limits = {
  /** Maximum number of rows in each list about the work of a node. */
  listedRows: 20,
} as const;

/** Number of jobs whose missing work is read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 100;

const section = <Row>(description: string, row: Schema<Row>) => ({
  ...objectOf({ total: count, rows: listOf(row) }),
  description: `${description} At most ${limits.listedRows} are listed.`,
});

const workSchema = objectOf({
  node: text,
  answer: { ...listOf(text), description: 'Sentences that say what a reboot of the host would affect.' },
  running: section(
    'The running attempts.',
    objectOf({ job: text, execution: text, started_at: time, usual_ms: optional(count) }),
  ),
  due: {
    ...objectOf({
      has_more: flag,
      rows: listOf(
        objectOf({
          job: text,
          at: time,
          again_at: optional(time),
          only_here: flag,
          usual_ms: optional(count),
          note: optional(text),
        }),
      ),
    }),
    description:
      'The next jobs that may start here within 24 hours, each with its first two starts. Paused and skipped times are left out. `note` names a cause other than the schedule, and a cordon.',
  },
  only_here: section(
    'The enabled jobs that no other node can run now, unless their schedules have ended.',
    objectOf({ job: text }),
  ),
  owed: section(
    'The runs that wait for this node, or whose work on it was not done.',
    objectOf({
      job: text,
      scheduled_at: time,
      id: optional({ ...text, description: 'Identifies work that was not done, together with its time.' }),
      state: text,
      total_of_job: { ...count, description: 'How many runs of this job are not done on the node.' },
      waiting_of_job: optional({ ...count, description: 'How many of these runs still wait for the node.' }),
      has_other_nodes: {
        ...flag,
        description: 'Whether this run is also not done on other nodes. A rerun includes them.',
      },
      ...listedMarks,
      actions: rowActions('rerun', 'Set if the caller can repeat this run.'),
    }),
  ),
  results: optional({ ...listOf(lastResultSchema), description: 'How the listed jobs have last ended on this node.' }),
  states: optional({
    ...listOf(objectOf({ job: text, state: oneOf(nodeStates), title: text })),
    description: "The state of their latest due work here, as in a job's table of nodes.",
  }),
});
type Work = ValueOf<typeof workSchema>;

const firstRows = <Item, Row>(items: readonly Item[], rowOf: (item: Item) => Row) => ({
  total: items.length,
  rows: items.slice(0, limits.listedRows).map(rowOf),
});

interface Found {
  readonly member: ClusterMember;
  readonly caller: Caller | null;
  /** The caller may only see the jobs whose names begin with this text. */
  readonly prefix: string;
  /** Whether the caller may see a job, and it matches their search. */
  readonly isListed: (job: JobName) => boolean;
  readonly attempts: readonly AttemptRecord[];
  readonly waiting: readonly UnplacedWork[];
  readonly due: readonly NextStart[];
  readonly onlyHere: readonly JobName[];
}

interface WaitingRun
  extends Pick<NotDoneRun, 'job' | 'atMs'>,
    Partial<Pick<NotDoneRun, 'purpose' | 'reason' | 'nodes'>> {
  readonly state: 'waiting';
}
type OwedRun = NotDoneRun | WaitingRun;

/** The jobs take turns in filling the rows, so that a thousand failed reminders don't hide a failed backup. */
class OwedRuns {
  readonly #byJob = new Map<JobName, { total: number; waiting: number; readonly first: OwedRun[] }>();
  #total = 0;

  /** `runs`: for how many runs of its job it stands. */
  add(run: OwedRun, runs = 1): void {
    this.#total += runs;
    if (!this.#byJob.has(run.job) && this.#byJob.size >= limits.listedRows) return;
    const ofJob = this.#byJob.get(run.job) ?? { total: 0, waiting: 0, first: [] };
    this.#byJob.set(run.job, ofJob);
    ofJob.total += runs;
    if (run.state === 'waiting') ofJob.waiting += runs;
    if (ofJob.first.length < limits.listedRows) ofJob.first.push(run);
  }

  toJson(mayRerun: (run: OwedRun) => boolean): Work['owed'] {
    const all = [...this.#byJob.values()].flatMap(({ total, waiting, first }) =>
      first.map((run, turn) => ({ run, turn, total, waiting })),
    );
    const chosen = new Set(all.toSorted((a, b) => a.turn - b.turn).slice(0, limits.listedRows));
    const rows = all
      .filter((one) => chosen.has(one))
      .map(({ run, total, waiting }) => ({
        job: run.job,
        scheduled_at: timeOf(run.atMs),
        id: run.purpose?.id,
        state: run.state,
        total_of_job: total,
        waiting_of_job: waiting,
        has_other_nodes: (run.nodes?.length ?? 0) > 1,
        ...listedMarksJson(run.reason),
        actions: mayRerun(run) ? (['rerun'] as const) : undefined,
      }));
    return { total: this.#total, rows };
  }
}

function* readOwed(
  { state, cluster }: AgendaServices,
  { member, caller, isListed, waiting }: Found,
): TimeSliced<Work['owed']> {
  const find = (name: string) => state.listedJob(jobName(name));
  const isOnlyHere = placeTest(runsOnlyOn(cluster.regionMembers(), member.name), find);
  // A disabled job can owe work too, so `onlyHere` isn't enough.
  const needsNode = oncePerKey((name: JobName) => [find(name)].some((job) => job !== undefined && isOnlyHere(job)));
  const isOwed = (job: JobName, nodes: readonly NodeName[] | undefined): boolean =>
    isListed(job) && (nodes?.includes(member.name) ?? needsNode(job));
  const owed = new OwedRuns();
  for (const [at, { job, node, scheduledAtMs }] of waiting.entries()) {
    if (isOwed(job, node === null ? undefined : [node])) owed.add({ job, atMs: scheduledAtMs, state: 'waiting' });
    if (at % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
  }
  let jobs = 0;
  const unread = new UnreadPlans(({ job }) => {
    const first = firstUndonePlans(state, job, limits.listedRows);
    // There are no totals for each node, so the runs of a job on several nodes must all be read.
    const namesNodes = [...first, ...lastUndonePlans(state, job, 1)].some(({ nodes }) => nodes !== undefined);
    return namesNodes ? undefined : first;
  });
  for (const runs of notDoneParts(state, undefined, unread.sample)) {
    for (const run of runs) if (isOwed(run.job, run.nodes)) owed.add(run, 1 + unread.takeFor([run]).runs);
    jobs += 1;
    if (jobs % JOBS_PER_SLICE === 0) yield;
  }
  const offers = new RerunOffers(state, caller);
  return owed.toJson((run) => run.state !== 'waiting' && offers.forOne(run) !== undefined);
}

function rebootSentences({ cluster }: AgendaServices, { member, prefix, onlyHere }: Found, running: number): string[] {
  const { name, tags, cordon } = member;
  const sentences: string[] = [];
  if (!isRunning(member)) sentences.push(`${name} is offline.`);
  else if (running === 0) sentences.push(`Nothing is running on ${name}.`);
  else sentences.push(`A reboot now would interrupt ${running === 1 ? '1 run' : `${running} runs`} on ${name}.`);
  if (cordon !== undefined) sentences.push('It is cordoned, so it starts no new runs.');
  if (onlyHere.length > 0)
    sentences.push(`${onlyHere.length === 1 ? '1 job' : `${onlyHere.length} jobs`} can run on no other node.`);
  if (tags.server === 'true') {
    const others = cluster
      .regionMembers()
      .filter((one) => one.tags.server === 'true' && one.name !== name && one.status !== 'left');
    sentences.push(
      others.length === 0
        ? 'It is the only server, so no jobs start anywhere while it is down.'
        : `It is a server. Other servers that are running: ${others.filter(isRunning).length} of ${others.length}.`,
    );
  }
  if (prefix !== '') sentences.push(`Only jobs whose names begin with ${prefix} are included.`);
  return sentences;
}

const causeNotes: Readonly<Partial<Record<NextStart['cause'], string>>> = {
  parents: 'after another job',
  plan: 'planned run',
  retry: 'retry',
  end_of_pause: 'when the pause ends',
  hours: 'when its hours open',
};

function noteOnStart(cause: NextStart['cause'], { cordon }: ClusterMember): string | undefined {
  const notes = [causeNotes[cause], cordon && "won't start here while the node is cordoned"];
  return notes.filter((note) => note !== undefined).join('; ') || undefined;
}

function* workJson(services: AgendaServices, found: Found): TimeSliced<Work> {
  const { member, prefix, isListed, attempts, due, onlyHere } = found;
  const usualMs = usualDurations(services.state);
  const running = attempts.filter(({ job, node }) => node === member.name && job.startsWith(prefix));
  const listedRunning = running.filter(({ job }) => isListed(job));
  const work = {
    node: member.name,
    answer: rebootSentences(services, found, running.length),
    running: firstRows(listedRunning, ({ job, stamp, node, startedAtNs }) => ({
      job,
      execution: attemptIdOf(stamp, node),
      started_at: timeOf(wallMs(Number(startedAtNs / 1_000_000n))),
      usual_ms: usualMs(job) ?? undefined,
    })),
    due: {
      has_more: due.length > limits.listedRows,
      rows: due.slice(0, limits.listedRows).map(({ job, atMs, againMs, cause }) => ({
        job,
        at: timeOf(atMs),
        again_at: againMs === undefined ? undefined : timeOf(againMs),
        only_here: onlyHere.includes(job),
        note: noteOnStart(cause, member),
        usual_ms: usualMs(job) ?? undefined,
      })),
    },
    only_here: firstRows(onlyHere.filter(isListed), (job) => ({ job })),
    owed: yield* readOwed(services, found),
  };
  const listed = [work.running, work.due, work.only_here, work.owed].flatMap(({ rows }) => rows.map(({ job }) => job));
  const own = new Set([...onlyHere, ...work.owed.rows.map(({ job }) => job)]);
  const results = [];
  const states = [];
  for (const job of new Set(listed)) {
    results.push(...lastResultOn(services.state, jobName(job), member.name));
    const state = workOnNode(services, jobName(job), member.name, own.has(job));
    if (state !== undefined) states.push({ job, state, title: nodeStateTitles[state] });
    yield;
  }
  return { ...work, results, states };
}

const getNodeWork = route('GET /v1/members/:node/work', {
  id: 'getMemberWork',
  tag: 'members',
  summary: 'Get what runs on a node, what is due there, what can run nowhere else, and what is not done.',
  access: 'viewer of their jobs',
  query: { q: { ...text, description: 'Only list jobs whose name contains this text, in any letter case.' } },
  answers: { 200: ['The work of the node.', workSchema] },
  errors: ['node_not_found'],
  handle({ path, query, caller }, services: AgendaServices) {
    const { activeWork, cluster, jobIndex, after } = services;
    const member = findMember(services, path.node);
    const prefix = caller?.jobs ?? '';
    const searched = query.q?.toLowerCase() ?? '';
    const isListed = (job: JobName): boolean => job.startsWith(prefix) && job.toLowerCase().includes(searched);
    return ({ answer }) =>
      activeWork.attempts(null, (attempts) =>
        activeWork.waitingAndNextRetries(limits.listedRows, (waiting) =>
          jobIndex((index) => {
            const all = index.enabledWhere(runsOnlyOn(cluster.regionMembers(), member.name));
            const onlyHere = all.filter((job) => job.startsWith(prefix));
            const search = { node: member.name, prefix, isListed, limit: limits.listedRows + 1, waiting };
            runInSlices(readNextStarts(services, index, search), after, (due) =>
              runInSlices(
                workJson(services, { member, caller, prefix, isListed, attempts, waiting, due, onlyHere }),
                after,
                answer,
              ),
            );
          }),
        ),
      );
  },
});

export const nodeWorkRoutes = [getNodeWork];
