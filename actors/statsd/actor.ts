import { assertNever } from '../../src/common/assert.ts';
import { monoMs, type NodeName } from '../../src/common/units.ts';
import type { Dialect, StatsdServer } from '../../src/config/telemetry.ts';
import type { Actor, ActorDefinition, Context } from '../../src/runtime/types.ts';
import type { Change } from '../../src/state/machine/changes.ts';
import { subscribeToRuns } from '../state/client.ts';
import type { StatsdCommand } from './protocol.ts';

/** A metric to send. The name may contain labels in the format of Prometheus: `answers_total{class="2xx"}`. */
export interface Sample {
  readonly name: string;
  readonly kind: 'counter' | 'gauge';
  readonly value: number;
}

/** Characters with a special meaning in the statsd protocol. */
const unsafe = /[:|@#\n\r,\s]/g;

export function statsdLine({ name, kind, value }: Sample, dialect: Dialect): string {
  const [, bare = name, labelText = ''] = /^([^{]*)\{(.*)\}$/s.exec(name) ?? [];
  const labels = [...labelText.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(
    ([, key = '', text = '']) => [key, text.replace(unsafe, '_')] as const,
  );
  const type = kind === 'counter' ? 'c' : 'g';
  if (dialect.type === 'statsd') {
    const parts = [bare.replace(unsafe, '_'), ...labels.map(([, text]) => text.replaceAll('.', '_'))];
    return `${parts.join('.')}:${value}|${type}`;
  }
  const tags = [...dialect.tags, ...labels.map(([key, text]) => `${key}:${text}`)];
  return `${bare.replace(unsafe, '_')}:${value}|${type}${tags.length === 0 ? '' : `|#${tags.join(',')}`}`;
}

/** Combines lines into datagrams of at most `mostBytes`. */
export function packLines(lines: readonly string[], mostBytes: number): readonly string[] {
  const packets: string[] = [];
  let packet = '';
  for (const line of lines) {
    const longer = packet === '' ? line : `${packet}\n${line}`;
    if (packet !== '' && Buffer.byteLength(longer) > mostBytes) {
      packets.push(packet);
      packet = line;
    } else packet = longer;
  }
  return packet === '' ? packets : [...packets, packet];
}

export interface StatsdConfig {
  readonly nodeName: NodeName;
  readonly servers: readonly StatsdServer[];
}

export interface StatsdPorts {
  /** The metrics of the whole node. */
  readonly metrics: { readCounters(): ReadonlyMap<string, number>; readGauges(): ReadonlyMap<string, number> };
  /** Sends one datagram. Calls `done` with null, or with the reason why it could not be sent. */
  readonly send: (
    server: Pick<StatsdServer, 'host' | 'port'>,
    packet: string,
    done: (failure: string | null) => void,
  ) => void;
}

const INTERVAL_MS = 1_000;
const TIMER = 'flush';
/** Maximum size of a datagram in bytes. It fits into one Ethernet frame. */
const PACKET_BYTES = 1_400;
/** While a server is unreachable, only one in this many failed datagrams is logged. */
const FAILURES_PER_LINE = 600;

/**
 * Sends the metrics of the node to statsd servers every second. Finished attempts are counted under the names that
 * Dkron uses.
 */
class StatsdActor implements Actor<StatsdCommand> {
  readonly #context: Context<StatsdCommand>;
  readonly #config: StatsdConfig;
  readonly #ports: StatsdPorts;
  #sent: ReadonlyMap<string, number> = new Map();
  /** Number of attempts that have finished since the last flush, by the name of the metric. */
  readonly #ends = new Map<string, number>();
  #isLeader = false;
  #failures = 0;

  constructor(context: Context<StatsdCommand>, config: StatsdConfig, ports: StatsdPorts) {
    this.#context = context;
    this.#config = config;
    this.#ports = ports;
    this.#plan();
    context.ready();
  }

  peerStarted(actor: string): void {
    subscribeToRuns(this.#context, this.#context.self, actor);
  }

  receive(message: StatsdCommand): void {
    switch (message.type) {
      case 'leadership':
        this.#isLeader = message.isLeader;
        return;
      case 'following':
        return;
      case 'changed':
        if (this.#isLeader) for (const change of message.changes) this.#changed(change);
        return;
      default:
        assertNever(message);
    }
  }

  timer(): void {
    this.#flush();
    this.#plan();
  }

  stop(done: () => void): void {
    this.#flush();
    done();
  }

  #plan(): void {
    this.#context.arm(TIMER, monoMs(this.#context.monoNow() + INTERVAL_MS));
  }

  #changed(change: Change): void {
    if (change.type !== 'attemptEnded') return;
    const result = change.outcome === 'success' ? 'succeeded' : 'failed';
    const name = `dkron.job.executions_${result}_total{job_name="${change.job}"}`;
    this.#ends.set(name, (this.#ends.get(name) ?? 0) + 1);
  }

  #flush(): void {
    const samples = this.#samples();
    for (const server of this.#config.servers) {
      const { dialect } = server;
      const own =
        dialect.type === 'statsd' ? dialect : { ...dialect, tags: [`host:${this.#config.nodeName}`, ...dialect.tags] };
      const lines = samples.map((sample) => statsdLine(sample, own));
      for (const packet of packLines(lines, PACKET_BYTES)) {
        this.#ports.send(server, packet, (failure) => {
          if (failure !== null) this.#failed(server, failure);
        });
      }
    }
  }

  #samples(): readonly Sample[] {
    const counters = this.#ports.metrics.readCounters();
    const samples: Sample[] = [];
    for (const [name, value] of counters) {
      const grown = value - (this.#sent.get(name) ?? 0);
      if (grown > 0) samples.push({ name: `carillon.${name}`, kind: 'counter', value: grown });
    }
    this.#sent = counters;
    for (const [name, value] of this.#ends) samples.push({ name, kind: 'counter', value });
    this.#ends.clear();
    for (const [name, value] of this.#ports.metrics.readGauges()) {
      samples.push({ name: `carillon.${name}`, kind: 'gauge', value });
    }
    return samples;
  }

  #failed({ host, port }: StatsdServer, reason: string): void {
    this.#failures += 1;
    if (this.#failures % FAILURES_PER_LINE === 1) {
      this.#context.log.warn("metrics can't be sent to statsd", { host, port, reason });
    }
  }
}

export const definition: ActorDefinition<StatsdCommand, StatsdConfig, StatsdPorts> = {
  mailbox: { capacity: 65_536, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new StatsdActor(context, config, ports),
};
