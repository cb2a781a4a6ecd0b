import { assertNever } from '../../../src/common/assert.ts';
import { webhookRecipes } from '../../../src/notifications/webhook-recipes.ts';
import type { Client } from './client.ts';
import { uuidOf } from './elsewhere.ts';
import type { Answer, Contradiction, Note, Process } from './history.ts';
import { instancesOf } from './instances.ts';
import { titleOf } from './messages.ts';
import { defaultRecipientsIn, newcomers, recipientOf, recipientsOf, reliableDefaults } from './recipients.ts';
import { calendarDays, type Job, planOf, type Scenario, timeText, type UserAction } from './scenario.ts';

/** What an accepted action has led to. */
export interface Effect extends Omit<Answer, 'steps'> {
  readonly rerun?: number | undefined;
  /** Ends the action after its `forS`. Returns false if it has to be tried again. */
  readonly end?: () => boolean;
}

/** Does what users and the senders of webhooks do. */
export class User {
  readonly #scenario: Scenario;
  readonly #client: Client;
  readonly #processes: readonly Process[];
  /** The job as Carillon gets it. Only tests of the model change it. */
  readonly #asSent: (job: Job) => Job;
  /** The jobs as they are defined now. */
  readonly #jobs = new Map<string, Job>();
  readonly #deleted = new Set<string>();
  /** Counts the changes of jobs, because a restore would undo those since its backup. */
  #changes = 0;
  /** They return with their job. */
  readonly #notesOfDeleted = new Map<string, readonly Note[]>();
  readonly incidents: Contradiction[] = [];

  constructor(scenario: Scenario, client: Client, processes: readonly Process[], asSent: (job: Job) => Job) {
    this.#scenario = scenario;
    this.#client = client;
    this.#processes = processes;
    this.#asSent = asSent;
  }

  setUpAlerts(): void {
    const body = webhookRecipes.find(({ service }) => service === 'Slack')?.body;
    const unreliable = (this.#scenario.breakages ?? []).map(recipientOf);
    for (const { name, address } of [reliableDefaults.chat, ...unreliable])
      if (name !== undefined) this.#client.require('PUT', `/v1/webhooks/${name}`, { url: address, body });
    this.#client.require('PUT', '/v1/settings', { default_recipients: defaultRecipientsIn(this.#scenario) });
  }

  setUpCalendars(): void {
    for (const [name, day] of Object.entries(calendarDays))
      this.#client.require('PUT', `/v1/calendars/${name}`, { days: [day] });
  }

  disableAll(): void {
    for (const job of this.#jobs.keys()) this.#setDisabled(job, true);
  }

  create(job: Job): void {
    for (const { name } of instancesOf(job)) this.#client.names.set(name, name);
    this.#jobs.set(job.name, job);
    this.#client.require('POST', '/v1/jobs', this.#definitionOf(job));
    if ((job.heartbeat ?? job.trigger) !== undefined)
      this.#client.require('POST', `/v1/jobs/${job.name}/url`, { uuid: uuidOf(job.name) });
  }

  /** The notes of jobs that were deleted afterwards. */
  get formerNotes(): readonly Note[] {
    return [...this.#notesOfDeleted.values()].flat();
  }

  /** Reports if the URL of a job that exists is unknown. */
  checkUrl(job: string, status: number | undefined): void {
    if (status === 404 && !this.#deleted.has(job) && this.#jobs.get(job)?.ephemeral === undefined)
      this.incidents.push({ rule: 'the URL of a job is unknown', details: job });
  }

  #definitionOf(given: Job): object {
    const job = this.#asSent(given);
    const nameOf = (name: string): string => this.#client.nameOf(name);
    return {
      ...job,
      name: nameOf(job.name),
      displayname: titleOf(job),
      parent_job: job.parent_job && nameOf(job.parent_job),
      after: job.after && { ...job.after, jobs: job.after.jobs.map(nameOf) },
      recipients: undefined,
      // The keys are drawn one by one, but delays without retries are refused.
      retry: (job.retries ?? 0) > 0 || job.on_lost === 'rerun' ? job.retry : undefined,
      notify: job.notify && { ...job.notify, to: recipientsOf(this.#scenario, job) },
      ...(job.heartbeat === undefined
        ? { executor: 'shell', executor_config: { ...job.executor_config, command: job.name } }
        : { tags: undefined }),
    };
  }

  /** Undefined if the action was refused. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  try(action: UserAction): Effect | undefined {
    const client = this.#client;
    const name = client.nameOf(('job' in action && action.job) || '');
    const post = (path: string, body?: object) =>
      client.send<Pick<Answer, 'run'>>('POST', `/v1/jobs/${name}/${path}`, body);
    const start = (path: string, body?: object): Effect | undefined => {
      const answer = post(path, body);
      return answer && (answer.run === undefined ? {} : { run: answer.run });
    };
    const selection = name === '' ? {} : { selector: { names: [name] } };
    switch (action.type) {
      case 'run':
        return start('runs?wait=0', action.order === undefined ? {} : { params: { order: action.order } });
      case 'trial':
        return start('runs?wait=0', { command: `${action.job} ${action.atS % 2 < 1 ? 'fail' : 'ok'}` });
      case 'runOn':
        return start('runs?wait=0', { node: action.node });
      case 'runFailed':
        return start('run-failed');
      case 'deliver':
      case 'deliverAgain':
        return this.#deliver(action.job, action.order);
      case 'plan': {
        const { forMs, order } = planOf(action);
        return post('planned-runs', { at: timeText(forMs), params: { order } }) && {};
      }
      case 'backfill':
        return (
          post('backfill', { due_times: [timeText(action.dueS * 1_000)] }) && { rerun: client.latestRerun('backfill') }
        );
      case 'rerun': {
        const which = action.atS % 2 < 1 ? { from: timeText(-3_600_000) } : { not_repeated: true };
        const plan = client.send<{ id: string }>('POST', '/v1/reruns/plan', { ...which, ...selection })?.id;
        const rerun = client.send<{ id: number }>('POST', '/v1/reruns', { ...which, ...selection, plan, at_once: 10 });
        return rerun && { rerun: rerun.id };
      }
      case 'dismiss':
        return client.send('POST', '/v1/not-repeated-runs/dismiss', { selector: {}, ...selection }) && {};
      case 'stop': {
        const latest = this.#processes.findLast((one) => one.job === action.job);
        return latest && post(`executions/${action.isWhole ? latest.run : latest.id}/stop`) && {};
      }
      case 'resume':
      case 'skip':
        return post(action.type) && {};
      case 'pause': {
        const pause = { ...selection, until: `${action.forS}s`, on_resume: action.onResume };
        return client.send('POST', '/v1/schedule-pauses', pause) && {};
      }
      case 'disable':
        return this.#setDisabled(action.job, true) ? { end: () => this.#setDisabled(action.job, false) } : undefined;
      case 'edit':
        return this.#edit(action.job, {
          owner: `team-${Math.floor(action.atS)}`,
          ...(action.schedule && { schedule: action.schedule }),
        });
      case 'editJoin':
        return this.#edit(action.job, { after: action.after });
      case 'delete':
        return this.#delete(action.job);
      case 'restore':
        return this.#backUp();
      case 'rename':
        if (post('rename', { name: `${name}x` }) === undefined) return undefined;
        client.names.set(action.job, `${name}x`);
        this.#changes += 1;
        return {};
      case 'acknowledge': {
        const [cause] = client.send<{ causes: readonly { id: string }[] }>('GET', '/v1/problems')?.causes ?? [];
        return cause && client.send('PUT', `/v1/problems/${cause.id}/acknowledgement`, {}) && {};
      }
      case 'addDefaults': {
        const all = [...defaultRecipientsIn(this.#scenario), newcomers.chat.to, newcomers.webhook.to];
        return client.send('PUT', '/v1/settings', { default_recipients: all }) && {};
      }
      default:
        return assertNever(action);
    }
  }

  #deliver(job: string, order: string): Effect | undefined {
    const headers = new Map([['idempotency-key', order]]);
    const answer = this.#client.send<Pick<Answer, 'run' | 'outcome'>>(
      'POST',
      `/hooks/${uuidOf(job)}`,
      { order },
      headers,
    );
    this.checkUrl(job, this.#client.answer?.status);
    return answer;
  }

  #setDisabled(name: string, isDisabled: boolean): boolean {
    const job = this.#jobs.get(name);
    if (job === undefined || (job.disabled === true) === isDisabled) return false;
    const isDone = this.#client.send('POST', `/v1/jobs/${this.#client.nameOf(name)}/toggle`) !== undefined;
    if (isDone) this.#change({ ...job, disabled: isDisabled });
    // An ephemeral job may have been deleted in the meantime.
    return isDone || (!isDisabled && this.#client.answer?.status === 404);
  }

  #change(job: Job): void {
    this.#jobs.set(job.name, job);
    this.#changes += 1;
  }

  #edit(name: string, changes: Partial<Job>): Effect | undefined {
    const job = this.#jobs.get(name);
    const exists = this.#client.send('GET', `/v1/jobs/${this.#client.nameOf(name)}`) !== undefined;
    if (job === undefined || !exists) return undefined;
    if (this.#client.send('POST', '/v1/jobs', this.#definitionOf({ ...job, ...changes })) === undefined)
      return undefined;
    this.#change({ ...job, ...changes });
    return {};
  }

  #delete(job: string): Effect | undefined {
    const client = this.#client;
    const path = `/v1/jobs/${client.nameOf(job)}`;
    const notes = client.notesOf(job);
    if (notes === undefined || client.send('DELETE', path) === undefined) return undefined;
    this.#notesOfDeleted.set(job, notes);
    this.#deleted.add(job);
    this.#changes += 1;
    const undo = (): boolean => {
      const [deletion] = client.send<readonly { id: string }[]>('GET', `${path}/changes`) ?? [];
      if (deletion === undefined || client.send('POST', `${path}/changes/${deletion.id}/undo`) === undefined)
        return false;
      this.#changes += 1;
      this.#notesOfDeleted.delete(job);
      return this.#deleted.delete(job);
    };
    return { end: undo };
  }

  #backUp(): Effect | undefined {
    const client = this.#client;
    if (!client.exchange('GET', '/v1/backup', new Uint8Array())) return undefined;
    const backup = Buffer.from(client.answer?.body ?? '');
    const changes = this.#changes;
    const restore = (): boolean => {
      if (changes !== this.#changes) return true;
      const isRestored = client.exchange('POST', '/v1/restore', backup);
      if (client.answer?.status === 400) this.incidents.push({ rule: 'a backup is refused', details: '' });
      return isRestored || client.answer?.status === 400;
    };
    return { end: restore };
  }
}
