import { assert } from '../common/assert.ts';
import { metricHelp } from './metric-help.ts';
import type { Metrics } from './platform.ts';

export const limits = {
  /** Maximum number of names in each table of the shared metrics, and the maximum length of a name. */
  metricSlots: 512,
  metricNameBytes: 120,
} as const;

const EMPTY = 0;
const CLAIMED = 1;
const PUBLISHED = 2;
/** Name of the counter for changes of metrics that were lost because the table was full. */
const OVERFLOW = 'runtime_metric_table_full';

/**
 * The shared memory of a table. Each slot consists of a state, the length and bytes of the name, and an 8-byte value.
 */
export interface SharedTable {
  readonly states: SharedArrayBuffer;
  readonly names: SharedArrayBuffer;
  readonly values: SharedArrayBuffer;
}

/**
 * Metrics that all threads of a node share. They belong to the main thread, so they are retained when an actor
 * restarts.
 */
export interface SharedMetrics {
  readonly counters: SharedTable;
  readonly gauges: SharedTable;
}

function makeTable(): SharedTable {
  return {
    states: new SharedArrayBuffer(limits.metricSlots * 8),
    names: new SharedArrayBuffer(limits.metricSlots * limits.metricNameBytes),
    values: new SharedArrayBuffer(limits.metricSlots * 8),
  };
}

/**
 * Finds slots by name without locks. A thread claims a free slot with compare-and-swap, writes the name, and then
 * publishes the slot. If a thread dies before it has published its slot, the slot remains unused. If two threads create
 * the same name at the same time, it gets two slots, and readers add up their values.
 */
class Slots {
  readonly #states: Int32Array;
  readonly #names: Uint8Array;
  readonly #known = new Map<string, number>();

  constructor(table: SharedTable) {
    this.#states = new Int32Array(table.states);
    this.#names = new Uint8Array(table.names);
  }

  /** Returns the slot for `name`, and claims one if necessary. Null if the table is full. */
  find(name: string): number | null {
    const known = this.#known.get(name);
    if (known !== undefined) return known;
    const bytes = new TextEncoder().encode(name);
    assert(
      bytes.length > 0 && bytes.length <= limits.metricNameBytes,
      `the name of a metric must have 1 to ${limits.metricNameBytes} bytes: ${name}`,
    );
    for (let slot = 0; slot < limits.metricSlots; slot += 1) {
      if (this.#claim(slot, bytes) || this.nameAt(slot) === name) {
        this.#known.set(name, slot);
        return slot;
      }
    }
    return null;
  }

  /** Called when the table is full. From now on, changes of the metric `name` are counted in the slot `slot`. */
  alias(name: string, slot: number): void {
    this.#known.set(name, slot);
  }

  nameAt(slot: number): string | null {
    if (Atomics.load(this.#states, slot * 2) !== PUBLISHED) return null;
    const length = Atomics.load(this.#states, slot * 2 + 1);
    const first = slot * limits.metricNameBytes;
    // Copies the bytes, because TextDecoder doesn't accept shared memory.
    return new TextDecoder().decode(this.#names.slice(first, first + length));
  }

  #claim(slot: number, bytes: Uint8Array): boolean {
    if (Atomics.compareExchange(this.#states, slot * 2, EMPTY, CLAIMED) !== EMPTY) return false;
    this.#names.set(bytes, slot * limits.metricNameBytes);
    Atomics.store(this.#states, slot * 2 + 1, bytes.length);
    Atomics.store(this.#states, slot * 2, PUBLISHED);
    return true;
  }
}

export function makeSharedMetrics(): SharedMetrics {
  const shared = { counters: makeTable(), gauges: makeTable() };
  new Slots(shared.counters).find(OVERFLOW);
  return shared;
}

/** Gives one thread access to the shared metrics. Any thread can read all values. */
export class Counters implements Metrics {
  readonly #counterSlots: Slots;
  readonly #gaugeSlots: Slots;
  readonly #counters: BigInt64Array;
  readonly #gauges: Float64Array;

  constructor(shared: SharedMetrics) {
    this.#counterSlots = new Slots(shared.counters);
    this.#gaugeSlots = new Slots(shared.gauges);
    this.#counters = new BigInt64Array(shared.counters.values);
    this.#gauges = new Float64Array(shared.gauges.values);
  }

  /** Increases a counter. The name may include Prometheus labels, as in `runs_total{result="ok"}`. */
  count(name: string, by: number): void {
    assert(Number.isSafeInteger(by), `${name} must be increased by an integer, not by ${by}`);
    const slot = this.#counterSlots.find(name) ?? this.#overflow(name);
    Atomics.add(this.#counters, slot, BigInt(by));
  }

  /** Sets a gauge. If several threads set the same one, the last value is used. */
  gauge(name: string, value: number): void {
    const slot = this.#gaugeSlots.find(name);
    if (slot === null) this.count(OVERFLOW, 1);
    else this.#gauges[slot] = value;
  }

  readCounters(): Map<string, number> {
    const read = new Map<string, number>();
    for (let slot = 0; slot < limits.metricSlots; slot += 1) {
      const name = this.#counterSlots.nameAt(slot);
      if (name === null) continue;
      read.set(name, (read.get(name) ?? 0) + Number(Atomics.load(this.#counters, slot)));
    }
    return read;
  }

  #overflow(name: string): number {
    const slot = this.#counterSlots.find(OVERFLOW);
    assert(slot !== null, 'the slot for other names must be allocated first');
    this.#counterSlots.alias(name, slot);
    return slot;
  }

  readGauges(): Map<string, number> {
    const read = new Map<string, number>();
    for (let slot = 0; slot < limits.metricSlots; slot += 1) {
      const name = this.#gaugeSlots.nameAt(slot);
      const value = this.#gauges[slot];
      if (name !== null && value !== undefined) read.set(name, value);
    }
    return read;
  }
}

/** Provides metrics by name. Names may include Prometheus labels. */
export interface MetricsSource {
  readCounters(): ReadonlyMap<string, number>;
  readGauges(): ReadonlyMap<string, number>;
}

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

type Kind = 'counter' | 'gauge';

/**
 * Formats all metrics in Prometheus' text format. All names get the prefix `carillon_`, and counters the suffix
 * `_total`.
 */
export function metricsText(source: MetricsSource): string {
  return [...families('counter', source.readCounters()), ...families('gauge', source.readGauges())].sort().join('');
}

/** Groups metrics that only differ in their labels, because Prometheus requires a single TYPE line for them. */
function families(kind: Kind, values: ReadonlyMap<string, number>): string[] {
  const samples = new Map<string, string[]>();
  for (const [metric, value] of values) {
    const [bare = '', labels] = metric.split(/(?=\{)/);
    const name = familyName(kind, bare);
    samples.set(name, [...(samples.get(name) ?? []), `${name}${labels ?? ''} ${value}\n`]);
  }
  return [...samples].map(([name, lines]) => {
    const help = metricHelp.get(name.replace(/^carillon_|_total$/g, ''));
    return familyHead(name, kind, help) + lines.sort().join('');
  });
}

/** The lines that describe a metric, before its values. */
export const familyHead = (name: string, kind: Kind, help: string | undefined): string =>
  `${help === undefined ? '' : `# HELP ${name} ${help}\n`}# TYPE ${name} ${kind}\n`;

function familyName(kind: Kind, bare: string): string {
  const name = `carillon_${bare.replace(/[^a-zA-Z0-9_]/g, '_')}`;
  return kind === 'gauge' || name.endsWith('_total') ? name : `${name}_total`;
}
