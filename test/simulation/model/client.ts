import type { HttpAnswer } from '../../../actors/api/server/http.ts';
import { assert } from '../../../src/common/assert.ts';
import { textOf } from '../../support/api/api-harness.ts';
import type { Fleet } from '../support/fleet.ts';
import type { HttpEnd } from '../support/simulated-http.ts';
import type { JobView, Listed, Note, Step, View } from './history.ts';
import { MIDNIGHT_MS, msOfTime } from './scenario.ts';

const RESPONSE_MS = 60_000;

/** A run as the lists of the API describe it. */
interface RunJson {
  readonly partly_done?: boolean;
  readonly job: string;
  readonly state: string;
  readonly scheduled_at: string;
  readonly params?: { readonly order?: string };
  readonly nodes?: readonly string[];
}

interface AttemptJson {
  readonly job_name: string;
  readonly scheduled_at: string;
}

interface NoteJson extends Pick<Note, 'count' | 'reason'> {
  readonly state: Note['state'] | 'held';
  readonly from: string;
  readonly to: string;
  readonly manual?: boolean;
}

interface ProblemJson {
  readonly id: string;
  readonly kind: string;
  readonly title: string;
}

interface ProblemsJson {
  readonly problems: readonly RunJson[];
  readonly causes: readonly ProblemJson[];
  readonly nodes: readonly ProblemJson[];
}

const listedOf = ({ scheduled_at, params, state, nodes }: RunJson): Listed => ({
  scheduledMs: msOfTime(scheduled_at),
  order: params?.order ?? '',
  state,
  ...(nodes && { nodes }),
});

const shiftTimes = (json: string, byMs: number): string =>
  byMs === 0
    ? json
    : json.replace(/202\d-\d\d-\d\dT[\d:.]+Z/g, (time) =>
        new Date(Date.parse(time) + byMs).toISOString().replace('.000', ''),
      );

/** Sends requests to the leader, and translates the responses into the terms of a history. */
export class Client {
  readonly #fleet: Fleet;
  /** The current name of each job, by its first name. */
  readonly names = new Map<string, string>();
  readonly #notesSeenMs = new Map<string, number>();
  /** The latest response. Null if there was no leader to give one. */
  answer: HttpAnswer | null = null;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  nameOf(job: string): string {
    return this.names.get(job) ?? job;
  }

  /** Returns whether the request was accepted. */
  exchange(method: string, target: string, body: Uint8Array, allHeaders?: ReadonlyMap<string, string>): boolean {
    const ends: HttpEnd[] = [];
    const leader = this.#fleet.leader();
    leader?.http.send({ method, target, body, allHeaders }, (end) => ends.push(end));
    this.#fleet.simulation.runUntil(() => leader === null || ends.length > 0, RESPONSE_MS);
    const [end] = ends;
    assert(leader === null || end !== undefined, `${method} ${target} must get a response`);
    this.answer = end?.type === 'answered' ? end.answer : null;
    assert(this.answer?.status !== 500, `${method} ${target} has failed: ${this.#text}`);
    return this.answer !== null && this.answer.status < 300;
  }

  get #text(): string {
    return this.answer === null ? '' : textOf(this.answer);
  }

  /** Returns the body of a successful response. Undefined if the request was refused, or if there is no leader. */
  send<Body = object>(method: string, target: string, body?: object, headers?: ReadonlyMap<string, string>) {
    // The model writes all times as if the simulation had begun at midnight.
    const earlyMs = MIDNIGHT_MS - this.#fleet.simulation.options.startWallMs;
    const bytes = Buffer.from(body === undefined ? '' : shiftTimes(JSON.stringify(body), -earlyMs));
    if (!this.exchange(method, target, bytes, headers)) return undefined;
    return JSON.parse(shiftTimes(this.#text || '{}', earlyMs)) as Body;
  }

  require(method: string, target: string, body: object): void {
    assert(this.send(method, target, body) !== undefined, `${JSON.stringify(body)} is refused: ${this.#text}`);
  }

  /** Returns what the API says about the jobs that exist, and about channels. */
  look(): Omit<View, 'atMs'> | undefined {
    type JobJson = { readonly name: string; readonly status: string; readonly paused_after_failures?: number };
    const shown = this.send<readonly JobJson[]>('GET', '/v1/jobs');
    const { problems, causes = [], nodes = [] } = this.send<ProblemsJson>('GET', '/v1/problems') ?? {};
    // Work moves through these three lists in this order, so it can't slip between two requests.
    const waiting = this.send<readonly AttemptJson[]>('GET', '/v1/executions?state=waiting&_end=1000');
    const running = this.send<readonly AttemptJson[]>('GET', '/v1/executions?state=running&_end=1000');
    const notDone = this.send<{ runs: readonly RunJson[] }>('GET', '/v1/not-repeated-runs?limit=10000')?.runs;
    if (shown === undefined || problems === undefined || notDone === undefined) return undefined;
    if (waiting === undefined || running === undefined) return undefined;
    const jobs = new Map<string, JobView>();
    for (const [first, name] of this.names) {
      // The list of jobs leaves out instances.
      const job = name.includes('@')
        ? this.send<JobJson>('GET', `/v1/jobs/${name}`)
        : shown.find((one) => one.name === name);
      if (job === undefined) continue;
      jobs.set(first, {
        isFailing: job.status.endsWith('failed'),
        problems: problems.filter((one) => one.job === name).map(({ state }) => state),
        isPausedByFailures: job.paused_after_failures !== undefined,
        // A partly done step has succeeded, and the model doesn't predict its entry. The audit of the twins checks that.
        notDone: notDone.filter((one) => one.job === name && one.partly_done !== true).map(listedOf),
        underWayMs: [...waiting, ...running].flatMap((one) =>
          one.job_name === name ? msOfTime(one.scheduled_at) : [],
        ),
      });
    }
    const channelProblems = nodes.flatMap(({ kind, title }) => (kind === 'channel' ? title : []));
    return { jobs, channelProblems, openProblems: [...causes, ...nodes].map(({ id }) => id) };
  }

  /** Returns the IDs of all open and resolved problems. */
  problemIds(): readonly string[] {
    const { causes = [], nodes = [] } = this.send<ProblemsJson>('GET', '/v1/problems') ?? {};
    const resolved = this.send<readonly ProblemJson[]>('GET', '/v1/resolved-problems') ?? [];
    return [...causes, ...nodes, ...resolved].map(({ id }) => id);
  }

  /** Undefined if the job doesn't exist. */
  notesOf(job: string, atMs: number = this.#fleet.simulation.nowMs): readonly Note[] | undefined {
    const notes = this.send<readonly NoteJson[]>('GET', `/v1/launches?job=${this.nameOf(job)}&_end=1000`);
    return notes?.flatMap(({ state, from, to, count, reason, manual = false }) => {
      if (state === 'held') return [];
      const key = `${job} ${state} ${from} ${reason}`;
      const seenMs = this.#notesSeenMs.get(key) ?? atMs;
      this.#notesSeenMs.set(key, seenMs);
      return { job, state, fromMs: msOfTime(from), toMs: msOfTime(to), count, reason, isManual: manual, seenMs };
    });
  }

  /** Returns the ID of the latest rerun of a kind. */
  latestRerun(kind: 'rerun' | 'backfill'): number | undefined {
    const ids = this.send<readonly { id: number }[]>('GET', `/v1/reruns?kind=${kind}`)?.map(({ id }) => id);
    return ids && Math.max(...ids);
  }

  stepsOf(rerun: number): readonly Step[] {
    const { steps = [] } = this.send<{ steps: readonly RunJson[] }>('GET', `/v1/reruns/${rerun}`) ?? {};
    // A rename only appends letters.
    return steps.map((step) => ({ ...listedOf(step), job: step.job.replace(/x+$/, '') }));
  }
}
