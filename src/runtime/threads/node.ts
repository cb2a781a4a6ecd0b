import { openSync } from 'node:fs';
import { type Logger as Pino, pino } from 'pino';
import { assertNever } from '../../common/assert.ts';
import { type MonoMs, monoMs, wallMs } from '../../common/units.ts';
import { Printer } from '../../platform/printer.ts';
import { isSystemJournal } from '../../platform/system-journal.ts';
import { ActorHost, ExternalCaller } from '../actor-host.ts';
import { Counters, makeSharedMetrics } from '../counters.ts';
import { endProcess } from '../exit-codes.ts';
import type { Inspect, InspectionEvent } from '../inspection.ts';
import {
  describeError,
  formatLine,
  type LogFormat,
  type LogLine,
  makeLogger,
  withPriority,
  writeFatal,
} from '../log.ts';
import type { HostEvent, Metrics } from '../platform.ts';
import { MAIN, type PlacementKind, placeActors } from '../router.ts';
import { Supervisor } from '../supervisor.ts';
import type { AskOutcome, Logger, LogLevel, Ref, Replies } from '../types.ts';
import { collectWhenIdle } from './idle-collector.ts';
import {
  type ActorLauncher,
  type LaunchListener,
  LocalLauncher,
  PlacedLauncher,
  type ThreadTable,
  WorkerLauncher,
} from './launchers.ts';
import { type ClosablePlatform, makeThreadPlatform, Peers, systemRandom } from './platform.ts';
import { watchProgress } from './start-progress.ts';
import { armTestFaults } from './test-faults.ts';

interface LogOptions {
  readonly level: LogLevel;
  /** A file descriptor (1 for standard output, 2 for standard error), or the path of a file to append to. */
  readonly destination: number | string;
  /** Format of the log. Defaults to `json`. */
  readonly format?: LogFormat;
}

/**
 * Writes the log lines of all threads, in the order in which they arrive. Pino only formats the lines. It doesn't write
 * them, because after a persistent error such as a full disk, its function `flushSync` never returns (sonic-boom
 * 4.2.1).
 */
export class LogSink {
  /** File descriptor of the log. Other threads also use it if they must write synchronously. */
  readonly descriptor: number;
  readonly format: LogFormat;
  readonly #node: string;
  readonly #isJournal: boolean;
  readonly #printer: Printer;
  readonly #pino: Pino;
  readonly #atExit = () => this.#printer.flush();

  constructor(node: string, options: LogOptions) {
    const { destination } = options;
    this.#node = node;
    this.format = options.format ?? 'json';
    this.descriptor = typeof destination === 'string' ? openSync(destination, 'a') : destination;
    this.#isJournal = isSystemJournal(this.descriptor);
    this.#printer = new Printer(this.descriptor, {
      formatLostLines: (lines, code) => {
        const message = 'some log lines are missing here, because they could not be written';
        const line: LogLine = { level: 'warn', at: wallMs(Date.now()), actor: MAIN, message, fields: { lines, code } };
        return formatLine(this.format, this.#isJournal, node, line);
      },
    });
    const destinationOfPino = { write: (line: string) => this.#printer.print(Buffer.from(line)) };
    this.#pino = pino({ level: options.level, base: null, timestamp: false }, destinationOfPino);
    process.once('exit', this.#atExit);
  }

  write(line: LogLine): void {
    const { level, at, actor, fields, message } = line;
    if (level === 'fatal') {
      this.#printer.flush();
      writeFatal(this.descriptor, this.format, this.#node, line);
      return;
    }
    if (this.format === 'json' && !this.#isJournal)
      this.#pino[level]({ node: this.#node, time: at, actor, ...fields }, message);
    else this.#printer.print(Buffer.from(formatLine(this.format, this.#isJournal, this.#node, line)));
  }

  /** Writes text to the log without converting it to the log format. */
  print(lines: string): void {
    this.#printer.print(Buffer.from(this.#isJournal ? withPriority('info', lines) : lines));
  }

  /** Writes all remaining lines. Nothing may be logged after this. */
  close(): void {
    process.off('exit', this.#atExit);
    this.#printer.flush();
  }
}

/** Writes inspection events to the log and counts them in the metrics. */
function logInspection(event: InspectionEvent, log: Logger, metrics: Metrics, isStopping: boolean): void {
  const { type, ...fields } = event;
  switch (event.type) {
    case 'actorStarting':
    case 'actorReady':
    case 'actorStopping':
    case 'actorStopped':
      log.debug(type, fields);
      break;
    case 'nodeStarted':
    case 'nodeStopping':
    case 'nodeStopped':
      log.info(type, fields);
      break;
    case 'actorFailed':
      metrics.count('runtime_actor_failures_total', 1);
      log.error(type, fields);
      break;
    case 'actorKilled':
    case 'restartPlanned':
      log.warn(type, fields);
      break;
    case 'deadLetter':
      metrics.count('runtime_dead_letters_total', event.count);
      // Lost messages to unreachable nodes are only logged as `debug`, because the transport actor already logs that it
      // can't connect to the node. During a stop, it is normal that actors end before the last messages to them arrive.
      log[event.reason === 'no_route' || (isStopping && event.reason === 'actor_down') ? 'debug' : 'warn'](
        type,
        fields,
      );
      break;
    default:
      assertNever(event);
  }
}

export interface NodeOptions {
  readonly name: string;
  readonly table: ThreadTable;
  readonly placement: PlacementKind;
  readonly log: LogOptions;
  /** The module that each thread runs. Defaults to `thread-main.js` in this folder, which doesn't exist in a bundle. */
  readonly threadMain?: URL;
  /** Whether actors check their invariants after each batch of turns. Defaults to false. */
  readonly checkAlways?: boolean;
  /** Receives all inspection events, in addition to the log. */
  readonly inspect?: Inspect;
  /** Ends the process immediately. Only called if an actor can't be stopped or restarted. Defaults to `endProcess`. */
  readonly exit?: (exitCode: number) => void;
}

interface NodeEnd {
  readonly exitCode: number;
  readonly message: string;
}

/** Starts a node and all its actors. */
export function startNode(options: NodeOptions): RunningNode {
  return new RunningNode(options);
}

/** A node that runs in this process. */
export class RunningNode {
  /** Resolves when all actors have ended. The caller should then exit the process with this code. */
  readonly ended: Promise<NodeEnd>;
  readonly metrics: Counters;
  readonly log: Logger;
  readonly #options: NodeOptions;
  readonly #sink: LogSink;
  readonly #platform: ClosablePlatform;
  readonly #host: ActorHost;
  readonly #peers: Peers;
  readonly #outside: ExternalCaller;
  readonly #launcher: ActorLauncher;
  readonly #supervisor: Supervisor;
  readonly #local: LocalLauncher;
  #resolveEnded: (end: NodeEnd) => void = () => {};
  readonly #stopCollecting: () => void;
  #alarm: NodeJS.Timeout | null = null;
  /** Actors that are not ready, because the node is starting or because they have failed. */
  readonly #down = new Set<string>();
  #stopMessage = '';
  #isStopping = false;

  constructor(options: NodeOptions) {
    this.#options = options;
    const shared = makeSharedMetrics();
    const placement = placeActors(options.table, options.placement);
    const { name: node, log, checkAlways = false } = options;
    this.metrics = new Counters(shared);
    this.#sink = new LogSink(node, log);
    this.#platform = makeThreadPlatform({
      metrics: this.metrics,
      logLevel: log.level,
      checkAlways,
      pump: () => this.#host.pump(),
      log: (line) => this.#sink.write(line),
      report: (event) => this.#report(event),
    });
    this.log = makeLogger({
      actor: MAIN,
      level: log.level,
      now: this.#platform.wallNow,
      emit: (line) => this.#sink.write(line),
    });
    this.#host = new ActorHost(this.#platform, node, MAIN, placement);
    this.#peers = new Peers(this.#host);
    this.ended = new Promise((resolve) => {
      this.#resolveEnded = resolve;
    });
    const { descriptor: logDescriptor, format: logFormat } = this.#sink;
    const { threadMain = new URL('./thread-main.js', import.meta.url) } = options;
    const workerOptions = {
      node,
      placement,
      metrics: shared,
      threadMain,
      logLevel: log.level,
      logDescriptor,
      logFormat,
      checkAlways,
    };
    this.#local = new LocalLauncher(node, this.#host, this.metrics, this.#listener());
    const onThreads = new WorkerLauncher(workerOptions, this.#listener());
    this.#launcher = new PlacedLauncher(placement, this.#local, onThreads);
    this.#supervisor = this.#supervise();
    this.#outside = new ExternalCaller(this.#host);
    armTestFaults(MAIN);
    this.#stopCollecting = collectWhenIdle();
    void this.#launcher.prepare(options.table.children);
    this.#supervisor.submit({ type: 'start' });
  }

  send<To>(to: Ref<To>, message: To): void {
    this.#outside.send(to, message);
  }

  ask<To, Reply>(to: Ref<To>, message: To & Replies<Reply>, timeoutMs: number): Promise<AskOutcome<Reply>> {
    return new Promise((resolve) => this.#outside.ask(to, message, timeoutMs, resolve));
  }

  /** Writes text to the log without converting it to the log format. */
  print(lines: string): void {
    this.#sink.print(lines);
  }

  /**
   * Stops all actors in reverse order. `ended` then resolves with this exit code. If the node was already stopping for
   * a different reason, that exit code remains.
   */
  stop(exitCode = 0, message = 'a stop was requested'): void {
    this.#supervisor.submit({ type: 'shutdown', exitCode, message });
  }

  #supervise(): Supervisor {
    const { table } = this.#options;
    const rows = new Map(table.children.map((row) => [row.id, row]));
    return new Supervisor(
      table,
      {
        startActor: (actor, incarnation) => {
          const row = rows.get(actor);
          if (row !== undefined) this.#launcher.start(row, incarnation);
        },
        stopActor: (actor) => this.#launcher.stop(actor),
        killActor: (actor) => this.#launcher.kill(actor),
        nodeStopped: (exitCode, message) => this.#nodeStopped({ exitCode, message }),
        exitProcess: (exitCode, message) => this.#exitProcess(exitCode, message),
      },
      {
        random: systemRandom,
        hasProgressed: watchProgress(),
        inspect: (event) => this.#inspect(event),
        monoNow: () => this.#platform.monoNow(),
        defer: (wake) => setImmediate(wake),
        wakeAt: (at, wake) => this.#wakeAt(at, wake),
      },
    );
  }

  #listener(): LaunchListener {
    return {
      event: (event) => this.#report(event),
      log: (line) => this.#sink.write(line),
      peer: (thread, port) => this.#peers.connect(thread, port),
      ended: (actor, incarnation, error) => this.#supervisor.submit({ type: 'ended', actor, incarnation, error }),
      hung: (actor, incarnation) => this.#supervisor.submit({ type: 'hung', actor, incarnation }),
    };
  }

  #report(event: HostEvent): void {
    switch (event.type) {
      case 'ready':
        this.#supervisor.submit(event);
        break;
      case 'stopped':
        // This only affects actors on the main thread. For other actors, the end of the thread is reported instead.
        this.#local.ended(event.actor, null);
        break;
      case 'failed':
        this.#local.ended(event.actor, describeError(event.error));
        break;
      case 'deadLetters':
        for (const letter of event.letters) this.#inspect({ type: 'deadLetter', ...letter });
        break;
      case 'stopNode':
        // Several actors may report the same fault. It is logged only once.
        if (event.message !== this.#stopMessage) {
          this.log[event.exitCode === 0 ? 'info' : 'error'](event.message, {
            from: event.actor,
            exitCode: event.exitCode,
          });
        }
        this.#stopMessage = event.message;
        this.stop(event.exitCode, event.message);
        break;
      default:
        assertNever(event);
    }
  }

  #inspect(event: InspectionEvent): void {
    this.#isStopping ||= event.type === 'nodeStopping';
    logInspection(event, this.log, this.metrics, this.#isStopping);
    this.#countDown(event);
    this.#options.inspect?.(event, this.#platform.monoNow());
  }

  /** Provides the number of actors that are not ready as a metric, which `GET /health/ready` uses. */
  #countDown(event: InspectionEvent): void {
    if (event.type === 'actorReady') this.#down.delete(event.actor);
    else if (event.type === 'actorFailed' || event.type === 'actorStarting') this.#down.add(event.actor);
    else return;
    this.metrics.gauge('runtime_actors_down', this.#down.size);
  }

  #nodeStopped(end: NodeEnd): void {
    this.#stopCollecting();
    this.#outside.close();
    this.#launcher.close();
    this.#peers.close();
    this.#platform.close();
    this.#sink.close();
    this.#resolveEnded(end);
  }

  #exitProcess(exitCode: number, message: string): void {
    this.log.fatal(message, { exitCode });
    (this.#options.exit ?? endProcess)(exitCode);
  }

  #wakeAt(at: MonoMs | null, wake: () => void): void {
    if (this.#alarm !== null) clearTimeout(this.#alarm);
    this.#alarm = null;
    if (at === null) return;
    const delayMs = Math.max(0, Math.ceil(monoMs(at - this.#platform.monoNow())));
    this.#alarm = setTimeout(wake, Math.min(delayMs, 0x7fffffff));
  }
}
