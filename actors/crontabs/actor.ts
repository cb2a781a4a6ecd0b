import { createHash } from 'node:crypto';
import { assertNever } from '../../src/common/assert.ts';
import { monoMs } from '../../src/common/units.ts';
import type { ConfigHost } from '../../src/config/host.ts';
import type { MachineFiles } from '../../src/importers/crontab/crontab-files.ts';
import { readSources, replacedJobs, reportCrontabs } from '../../src/importers/crontab/crontab-report.ts';
import { knownLines, moveLines } from '../../src/importers/crontab/moved-lines.ts';
import { quietPauseMs } from '../../src/importers/crontab/quiet-time.ts';
import type { MovedLines, RequestedJobs } from '../../src/importers/crontab/reported-lines.ts';
import { completeChanges } from '../../src/importers/crontab/unfinished-changes.ts';
import type { Actor, ActorDefinition, Context, ReplyToken } from '../../src/runtime/types.ts';
import type { CrontabsCommand, CrontabsReply, ListedLines } from './protocol.ts';

export interface CrontabsConfig {
  readonly nodeName: string;
}

export interface CrontabsPorts {
  readonly files: MachineFiles;
  readonly config: ConfigHost;
  /** Runs a shell command as a user, and returns its output. Returns null if that is impossible. */
  readonly runAs: (user: string, command: string) => Promise<string | null>;
  /** Returns the active timers of systemd. Empty if the host has no systemd. */
  readonly listTimers: () => Promise<readonly string[]>;
  /** Returns the CronJobs of Kubernetes. Empty if the node runs no `kubernetes` jobs. */
  readonly listCronJobs: () => Promise<readonly string[]>;
}

type Move = Extract<CrontabsCommand, { type: 'moveLines' }>;

const MOVE_TIMER = 'move';

/**
 * Reports the crontabs of this host, and changes them when a server requests it. The servers only name lines that this
 * actor has reported, and everything that it writes comes from the crontabs themselves.
 */
class CrontabsActor implements Actor<CrontabsCommand> {
  readonly #context: Context<CrontabsCommand>;
  readonly #ports: CrontabsPorts;
  readonly #node: string;
  /** Requests that wait until cron doesn't read the crontabs. */
  #waiting: { readonly move: Move; readonly reply: ReplyToken }[] = [];

  constructor(context: Context<CrontabsCommand>, { nodeName }: CrontabsConfig, ports: CrontabsPorts) {
    this.#context = context;
    this.#ports = ports;
    this.#node = nodeName;
    this.#repair();
    context.ready();
  }

  receive(message: CrontabsCommand, reply: ReplyToken | null): void {
    if (reply === null) return;
    switch (message.type) {
      case 'reportCrontabs':
        this.#report(message.jobs, reply);
        return;
      case 'listLines':
        this.#context.reply(reply, this.#list(message.known));
        return;
      case 'moveLines':
        this.#receiveMove(message, reply);
        return;
      default:
        assertNever(message);
    }
  }

  timer(): void {
    this.#moveWhenQuiet();
  }

  /** Restores crontabs that are half written, because the host has stopped or its disk was full. */
  #repair(): void {
    try {
      for (const path of completeChanges(this.#ports.files))
        this.#context.log.warn('restored a half-written crontab', { path });
    } catch (error) {
      this.#context.log.error("can't restore a half-written crontab", { reason: messageOf(error) });
    }
  }

  #report(requested: RequestedJobs, reply: ReplyToken): void {
    const nothing = { lines: [], notes: [], jobs: '', timers: [], cronJobs: [], problem: '' };
    const read =
      requested === 'replaced'
        ? async () => ({ ...nothing, jobs: JSON.stringify(replacedJobs(readSources(this.#host))) })
        : () => this.#readLines(requested === 'ready');
    read().then(
      (report) => this.#answer(reply, report),
      (error: unknown) => this.#answer(reply, { ...nothing, problem: messageOf(error) }),
    );
  }

  async #readLines(withJobs: boolean): Promise<CrontabsReply> {
    const { runAs, listTimers, listCronJobs } = this.#ports;
    const host = { ...this.#host, nowMs: this.#context.wallNow(), runAs };
    const [{ jobs, ...report }, timers, cronJobs] = await Promise.all([
      reportCrontabs(host),
      listTimers(),
      listCronJobs(),
    ]);
    return { ...report, timers, cronJobs, jobs: withJobs ? JSON.stringify(jobs) : '', problem: '' };
  }

  #answer(reply: ReplyToken, report: CrontabsReply): void {
    this.#context.enter(() => this.#context.reply(reply, report));
  }

  get #host() {
    const { files, config } = this.#ports;
    return { files, config, node: this.#node };
  }

  #list(known: string): ListedLines {
    this.#repair();
    try {
      const lines = knownLines(readSources(this.#host));
      const version = createHash('sha256').update(JSON.stringify(lines)).digest('hex').slice(0, 16);
      return { version, lines: version === known ? null : lines };
    } catch (error) {
      this.#context.log.warn("can't read the crontabs", { reason: messageOf(error) });
      return { version: known, lines: null };
    }
  }

  #receiveMove(move: Move, reply: ReplyToken): void {
    if (move.to === 'carillon') {
      this.#waiting.push({ move, reply });
      this.#moveWhenQuiet();
      return;
    }
    // The jobs are already disabled, so cron must continue as soon as possible. Earlier requests are outdated.
    const outdated = {
      moved: [],
      changed: 0,
      atMs: this.#context.wallNow(),
      problem: 'the lines were returned to cron',
    };
    for (const waiting of this.#waiting.splice(0)) this.#context.reply(waiting.reply, outdated);
    this.#context.reply(reply, this.#move(move));
  }

  /** Cron reads the crontabs at the start of each minute, so they don't change shortly before or after that. */
  #moveWhenQuiet(): void {
    if (this.#waiting.length === 0) return;
    const pauseMs = quietPauseMs(this.#context.wallNow());
    if (pauseMs > 0) {
      this.#context.arm(MOVE_TIMER, monoMs(this.#context.monoNow() + pauseMs));
      return;
    }
    for (const { move, reply } of this.#waiting.splice(0)) this.#context.reply(reply, this.#move(move));
  }

  #move({ to, lines }: Move): MovedLines {
    const nowMs = this.#context.wallNow();
    this.#repair();
    try {
      const moved = moveLines(to, lines, readSources(this.#host), this.#ports.files, nowMs);
      this.#context.log.info(`changed the crontabs, so that ${to} runs their lines`, { lines: moved.moved.length });
      return moved;
    } catch (error) {
      return { moved: [], changed: 0, atMs: nowMs, problem: messageOf(error) };
    }
  }
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

export const crontabsActor: ActorDefinition<CrontabsCommand, CrontabsConfig, CrontabsPorts> = {
  mailbox: { capacity: 256, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new CrontabsActor(context, config, ports),
};
