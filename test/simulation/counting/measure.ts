import { assert } from '../../../src/common/assert.ts';
import { decodeEntry, rowOf, splitEntry } from '../../../src/state/machine/log-entries.ts';
import type { Cluster, Response } from '../actions/harness/cluster.ts';
import { watchCommitted } from '../support/committed-log.ts';
import { Callers } from './callers.ts';
import { findCostlyTurns } from './computed-work.ts';
import { changes, fleetChanges, lookups, type Probe, reads } from './probes.ts';
import { clusterOf, type DimensionName, dimensions, listHosts, workOf } from './sizes.ts';

/** A number of records of the state that were read or written. */
export interface Cost {
  readonly records: number;
  /** The length of the response for which they were used. 0 for a single turn, which must not grow even with that. */
  readonly resultLength: number;
  /** The functions that have used most records. */
  readonly callers: string;
}

/**
 * `turn of` is the largest turn. That of `api` belongs to a probe, that of `state` to the command that it has applied,
 * and that of another actor only to its name, because it may react much later.
 */
export type CostName = `total of ${Probe}` | `turn of ${string}`;

export interface Measurement {
  readonly costs: ReadonlyMap<CostName, Cost>;
  /** The probes that have got an error, with its text. */
  readonly refused: ReadonlyMap<Probe, string>;
  /** The types of the commands that were applied during the probes. */
  readonly commands: ReadonlySet<string>;
}

/** After a change, the cluster is watched until the state hasn't changed for this long, up to the maximum. */
const CALM_MS = 500;
const MAX_WATCH_MS = 3_000;

/** What probes need besides their text. */
interface Supplies {
  readonly size: number;
  readonly backup: Uint8Array;
}

const noSupplies: Supplies = { size: 0, backup: new Uint8Array() };

async function perform(cluster: Cluster, probe: string, supplies = noSupplies): Promise<Response> {
  const [first = '', second = '', ...rest] = probe.split(' ');
  if (first === 'wait') {
    await cluster.runFor(Number(second) * 1_000);
    return { status: 200, text: '' };
  }
  if (first === 'retag') {
    await listHosts(cluster, supplies.size, rest.at(-1) ?? '');
    return { status: 200, text: '' };
  }
  if (second === '/v1/restore') {
    const { exitCode, text } = await cluster.cli('restore -', supplies.backup);
    return { status: exitCode === 0 ? 200 : 400, text };
  }
  if (first === 'carillon') {
    const { out, text } = await cluster.cli([second, ...rest]);
    return { status: out === '' ? 400 : 200, text };
  }
  return await cluster.request(first, second, rest.length === 0 ? undefined : JSON.parse(rest.join(' ')));
}

async function fillIn(cluster: Cluster, dimension: DimensionName, probe: Probe): Promise<string> {
  const word = /<(\w+)>/.exec(probe)?.[1];
  if (word === undefined) return probe;
  if (word === 'work') return probe.replace('<work>', JSON.stringify({ ...workOf(dimension), command: 'edited' }));
  const lookup = lookups[word];
  assert(lookup !== undefined, `<${word}> must have a lookup`);
  const [request, pattern] = lookup;
  const { text } = await perform(cluster, request);
  return probe.replace(`<${word}>`, pattern.exec(text)?.[1] ?? 'none');
}

/** Assigns the records of each turn of the server to what has caused them. */
class Accounts implements Measurement {
  readonly costs = new Map<CostName, Cost>();
  readonly refused = new Map<Probe, string>();
  readonly commands = new Set<string>();
  readonly #cluster: Cluster;
  readonly #entries: readonly Uint8Array[];
  #seenEntries: number;
  #changedMs = 0;
  #callers = new Callers();
  /** Null while no probe waits for its response. */
  #open: { readonly probe: Probe; records: number; readonly callers: Callers } | null = null;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#entries = watchCommitted([cluster.server]);
    this.#seenEntries = cluster.server.read()?.appliedIndex() ?? 0;
    const { meter } = cluster.server.node.disk;
    meter.onRecords = (records) => this.#callers.add(records);
    meter.onTurn = (actor, records) => this.#turnEnded(actor, records);
  }

  async play(probe: Probe, filledIn: string, supplies = noSupplies): Promise<void> {
    const cluster = this.#cluster;
    // The periodic work of `api` begins with each second, and must not be counted for this probe.
    const ofSecondMs = cluster.nowMs % 1_000;
    if (ofSecondMs < 400 || ofSecondMs > 700) await cluster.runFor((1_400 - ofSecondMs) % 1_000);
    const open = { probe, records: 0, callers: new Callers() };
    this.#open = open;
    const { status, text } = await perform(cluster, filledIn, supplies);
    this.#open = null;
    const total = { records: open.records, resultLength: text.length, callers: open.callers.describe() };
    const name = `total of ${probe}` as const;
    // Some probes are played twice.
    if (total.records >= (this.costs.get(name)?.records ?? 0)) this.costs.set(name, total);
    if (status >= 300) this.refused.set(probe, text);
    const endMs = cluster.nowMs + MAX_WATCH_MS;
    await cluster.runUntil(() => cluster.nowMs >= Math.min(this.#changedMs + CALM_MS, endMs));
  }

  #turnEnded(actor: string, records: number): void {
    const callers = this.#callers;
    this.#callers = new Callers();
    const open = actor === 'api' ? this.#open : null;
    if (open !== null) {
      open.records += records;
      open.callers.include(callers);
    }
    const cause = actor === 'state' ? this.#takeCommand() : open?.probe;
    // The other turns of `api` are lookups and periodic work, which have their own probes.
    if (actor === 'api' && cause === undefined) return;
    const name = `turn of ${cause ?? actor}` as const;
    if (records > (this.costs.get(name)?.records ?? 0))
      this.costs.set(name, { records, resultLength: 0, callers: callers.describe() });
  }

  /** Of several commands in one turn, this names the one that a client has requested. */
  #takeCommand(): string | undefined {
    const entries = this.#entries.slice(this.#seenEntries);
    this.#seenEntries += entries.length;
    const applied = entries.flatMap(splitEntry).map((entry) => decodeEntry(entry).command);
    for (const { type } of applied) this.commands.add(type);
    const command = applied.find((one) => rowOf(one).isRequested !== false) ?? applied[0];
    if (command !== undefined) this.#changedMs = this.#cluster.nowMs;
    return command && `command ${command.type}`;
  }
}

/** Plays all probes in a cluster of this size. */
export async function measure(dimension: DimensionName, size: number): Promise<Measurement> {
  const cluster = await clusterOf(dimension, size);
  const [target, read] = dimensions[dimension].proof;
  const found = read(await cluster.ask<never>('GET', target));
  assert(found >= size, `the cluster must have ${size} ${dimension}, but has ${found}`);
  const backup = dimension === 'instances' ? await cluster.backup() : noSupplies.backup;
  const accounts = new Accounts(cluster);
  for (const probe of [...reads, ...changes]) await accounts.play(probe, await fillIn(cluster, dimension, probe));
  if (dimension === 'instances') {
    const supplies = { size, backup };
    for (const probe of fleetChanges) await accounts.play(probe, probe, supplies);
  }
  const costly = findCostlyTurns(cluster);
  assert(costly.length === 0, costly.join('\n'));
  const { costs, refused, commands } = accounts;
  return { costs, refused, commands };
}
