import type { ProposalOutcome } from '../../../actors/log/client.ts';
import type { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import type { JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { allJobs, changing, lasting, retained } from './jobs.ts';
import type { OneNode } from './one-node.ts';
import type { Tally } from './tally.ts';
import {
  after,
  type Change,
  commandOf,
  endOfProposal,
  endOfRequest,
  errorOf,
  type Known,
  requestOf,
  shownIn,
  type WriteEnd,
} from './writes.ts';

/** After this time, a change without a response has either been made or is lost. */
const QUIET_MS = 100;

const allNames: ReadonlySet<string> = new Set(allJobs.map(({ name }) => name));

/**
 * Fields that a client submits and that nothing else changes. `disabled` is missing, because it is changed separately.
 */
const definedFields = [
  'schedule',
  'timezone',
  'tags',
  'startsAt',
  'expiresAt',
  'retries',
  'parentJob',
  'after',
  'processors',
  'concurrency',
  'executor',
  'executorConfig',
  'catchup',
  'onLost',
  'queueLimit',
  'maxExecutions',
  'retry',
  'retention',
] as const;

/** Returns JSON with sorted keys. */
const canonicalText = (value: unknown): string =>
  JSON.stringify(value, (_key, inner: unknown) =>
    typeof inner === 'object' && inner !== null && !Array.isArray(inner)
      ? Object.fromEntries(Object.entries(inner).sort())
      : inner,
  );

interface Write {
  readonly name: string;
  readonly change: Change;
  /** ID of a request to the driver. 0 for requests to the API. */
  readonly request: number;
}

/**
 * A client that makes one change at a time to each job, through the API or directly through the log, and remembers what
 * was acknowledged. After a change without a response, both results are possible until the next change of the same job
 * is acknowledged.
 */
export class Load {
  readonly #random: Prng;
  readonly #under: OneNode;
  readonly #tally: Tally;
  readonly #nowMs: () => number;
  readonly #possible = new Map<string, readonly Known[]>();
  readonly #pending = new Map<string, Write>();
  readonly #quietUntilMs = new Map<string, number>();
  /** Virtual time since which a job is known to be disabled, until its next change. */
  readonly #switchedOffAtMs = new Map<string, number>();
  /** Submitted jobs by version. */
  readonly #submitted = new Map<string, SubmittedJob>();
  /** What was last compared for each job, because the fields of each version are only compared once. */
  readonly #compared = new Map<string, string>();
  #lastRequest = 0;
  #lastVersion = 0;

  /** `nowMs` returns the virtual time. */
  constructor(random: Prng, under: OneNode, tally: Tally, nowMs: () => number) {
    this.#random = random;
    this.#under = under;
    this.#tally = tally;
    this.#nowMs = nowMs;
  }

  /** Creates all jobs that may not exist yet. Must be repeated until `isComplete`. */
  createMissing(): void {
    for (const wanted of allJobs) if (this.#known(wanted.name).includes(null)) this.#set(wanted, false);
  }

  get isComplete(): boolean {
    return allJobs.every(({ name }) => !this.#known(name).includes(null));
  }

  /** Changes or reads one of the changing jobs. */
  disturb(): void {
    const target = changing[this.#random.below(changing.length)];
    assert(target !== undefined, 'there must be jobs to change');
    const choice = this.#random.below(13);
    if (choice < 4) this.#set(this.#edited(target), this.#random.below(3) === 0);
    else if (choice < 6) this.#disable(target, this.#random.below(2) === 0);
    else if (choice < 8) this.#toggle(target);
    else if (choice < 9) this.#write(target.name, { type: 'delete', name: target.name });
    else if (choice < 11) this.#read(target.name);
    else if (choice < 12) this.#keepOther();
    else this.#set(target, false);
  }

  /**
   * Changes the display name of one of the jobs whose whole history is checked. Nothing else of these jobs may change.
   */
  rename(random: Prng): void {
    const target = lasting[random.below(lasting.length)];
    if (target !== undefined) this.#set(target, false);
  }

  /** Only changes the display name of the job. */
  edit(name: string): void {
    const target = lasting.find((job) => job.name === name);
    if (target !== undefined) this.#set(target, false);
  }

  /** Tries to delete a job that is one of several parents. This must be refused. */
  deleteParent(): void {
    this.#write('again', { type: 'delete', name: 'again' });
  }

  /** Disables all scheduled jobs, so that no more runs become due at the end. */
  disableAll(): void {
    for (const wanted of allJobs) {
      if (wanted.parentJob === '' && this.#known(wanted.name).some((known) => known?.disabled !== true)) {
        this.#disable(wanted, true);
      }
    }
  }

  get isDisabled(): boolean {
    return allJobs.every(
      ({ name, parentJob }) => parentJob !== '' || this.#known(name).every((known) => known === null || known.disabled),
    );
  }

  /** Virtual time since which the client knows that the job is disabled. Undefined if it may be enabled. */
  switchedOffAtMs(name: string): number | undefined {
    return this.#switchedOffAtMs.get(name);
  }

  proposalEnded(request: number, outcome: ProposalOutcome): void {
    const write = [...this.#pending.values()].find((candidate) => candidate.request === request);
    if (write === undefined) return;
    if (outcome.type === 'applied') this.#tally.count('write acknowledged to the driver');
    this.#ended(write, endOfProposal(outcome));
  }

  /** Must be called when the node has ended: pending requests to the driver get no response. */
  connectionLost(): void {
    for (const write of [...this.#pending.values()]) if (write.request > 0) this.#ended(write, { type: 'unknown' });
  }

  /** P5: the state must match the last acknowledged change, or a later one without a response. */
  check(reader: StateReader): void {
    for (const { name } of allJobs) this.checkJob(name, reader.job(name));
  }

  checkJob(name: string, stored: JobRecord | undefined): void {
    if (!allNames.has(name)) return;
    this.#checkShown(name, stored === undefined ? null : { version: stored.displayname, disabled: stored.disabled });
    if (stored !== undefined) this.#checkDefinition(stored);
    this.#tally.count('P5: stored job compared with what was acknowledged');
  }

  #checkShown(name: string, shown: Known): void {
    const pending = this.#pending.get(name);
    const known = this.#known(name);
    const possible = pending === undefined ? known : [...known, ...known.map((one) => after(pending.change, one))];
    const text = JSON.stringify(shown);
    assert(
      possible.some((one) => JSON.stringify(one) === text),
      `${name} is ${text}, not one of ${JSON.stringify(possible)}`,
    );
  }

  /** Checks that all submitted fields were stored, not only the version. */
  #checkDefinition(stored: JobRecord): void {
    const wanted = this.#submitted.get(stored.displayname);
    assert(wanted !== undefined, `${stored.displayname} of ${stored.name} was never submitted`);
    const edition = `${stored.displayname} ${stored.disabled}`;
    if (this.#compared.get(stored.name) === edition) return;
    this.#compared.set(stored.name, edition);
    for (const field of definedFields) {
      const [found, asked] = [stored[field], wanted[field]].map(canonicalText);
      assert(found === asked, `P5: ${field} of ${stored.name} is ${found}, but ${asked} was acknowledged`);
    }
  }

  #known(name: string): readonly Known[] {
    return this.#possible.get(name) ?? [null];
  }

  #edited(target: SubmittedJob): SubmittedJob {
    return { ...target, schedule: this.#random.below(2) === 0 ? '@every 3s' : target.schedule };
  }

  #keepOther(): void {
    const target = retained[this.#random.below(retained.length)];
    const retention = target?.retention ?? null;
    assert(target !== undefined && retention !== null, 'there must be jobs that store few executions');
    this.#set({ ...target, retention: { ...retention, count: 1 + this.#random.below(retention.count) } }, false);
  }

  #set(wanted: SubmittedJob, disabled: boolean): void {
    this.#lastVersion += 1;
    const job = { ...wanted, disabled, displayname: `version ${this.#lastVersion}` };
    this.#submitted.set(job.displayname, job);
    this.#write(wanted.name, { type: 'set', job });
  }

  #disable(job: SubmittedJob, disabled: boolean): void {
    // The client must know the job that it disables. If the job may not exist, it is created again first.
    if (this.#known(job.name).includes(null)) this.#set(job, disabled);
    else this.#write(job.name, { type: 'disable', job, disabled });
  }

  /** The new value depends on the current one, so the client must know the current value. */
  #toggle(target: SubmittedJob): void {
    const [known, ...others] = this.#known(target.name);
    if (known === null || others.length > 0) this.#set(target, false);
    else this.#write(target.name, { type: 'toggle', name: target.name });
  }

  /** A read must show every change that was acknowledged before it. */
  #read(name: string): void {
    if (this.#pending.has(name)) return;
    const before = this.#known(name);
    this.#under.http.request('GET', `/v1/jobs/${name}`, '', (end) => {
      const isSame = this.#known(name) === before && !this.#pending.has(name);
      if (end.type !== 'answered' || !isSame) return;
      if (end.answer.status !== 200)
        assert(errorOf(end.answer).type === 'refused', 'a failed read must have an error code');
      this.#checkShown(name, end.answer.status === 200 ? shownIn(end.answer) : null);
      this.#tally.count('job read');
    });
  }

  #write(name: string, change: Change): void {
    if (this.#pending.has(name) || (this.#quietUntilMs.get(name) ?? 0) > this.#nowMs()) return;
    this.#switchedOffAtMs.delete(name);
    const request = this.#random.below(3) === 0 ? null : requestOf(change, this.#random.below(2) === 0);
    const command = commandOf(change, this.#under.node.wallNow());
    if (request === null && command !== null) {
      this.#lastRequest += 1;
      this.#pending.set(name, { name, change, request: this.#lastRequest });
      this.#under.submit(this.#lastRequest, command);
    } else if (request !== null) {
      const write: Write = { name, change, request: 0 };
      this.#pending.set(name, write);
      this.#under.http.request(request.method, request.target, request.body, (end) => {
        if (end.type === 'cut') this.#tally.count('request interrupted');
        if (end.type === 'answered' && end.answer.status < 300) this.#tally.count('write acknowledged by the api');
        this.#ended(write, endOfRequest(end, change));
      });
    }
  }

  #ended(write: Write, end: WriteEnd): void {
    const { name, change } = write;
    assert(this.#pending.get(name) === write, 'a write must only end once');
    this.#pending.delete(name);
    const known = this.#known(name);
    if (end.type === 'unknown') {
      this.#tally.count('write without a response');
      this.#possible.set(name, [...known, ...known.map((one) => after(change, one))]);
      this.#quietUntilMs.set(name, this.#nowMs() + QUIET_MS);
    } else if (end.type === 'refused') {
      if (end.reason === 'storage_full') this.#tally.count('write refused for lack of space');
      const isGone = end.reason === 'job_not_found';
      assert(!isGone || known.includes(null), `${name} was not found, but was never deleted`);
    } else {
      if (change.type === 'delete') this.#tally.count('job deleted');
      if (change.type === 'toggle') this.#tally.count('job toggled');
      const possible = known.map((one) => after(change, one));
      // The response must show one of the possible results. After that, the client knows which one is true.
      const text = JSON.stringify(end.shown);
      const isPossible = end.shown === undefined || possible.some((one) => JSON.stringify(one) === text);
      assert(isPossible, `the response to ${change.type} shows ${name} as ${text}`);
      const settled = end.shown === undefined ? possible : [end.shown];
      this.#possible.set(name, settled);
      if (write.request === 0 && settled.every((one) => one?.disabled === true))
        this.#switchedOffAtMs.set(name, this.#nowMs());
    }
  }
}
