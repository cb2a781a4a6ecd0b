import { Cluster, MEMBERS_SETTLE_MS } from '../actions/harness/cluster.ts';
import { DAY_MS, HOUR_MS } from '../actions/harness/starts.ts';

/** Due at 02:00 on both agents. */
export const dump = { name: 'dump', schedule: '0 2 * * *', command: 'dump', tags: { kind: 'agent' } };
export const sum = { name: 'sum', after: ['dump'], command: 'sum', node: 's1' };

/** A server with the outbound agents o1 and o2, whose days pass at no cost. */
export class Nights {
  readonly cluster: Cluster;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  static with(...jobs: readonly object[]): Promise<Nights> {
    return Nights.#start(jobs, false);
  }

  /** Like `with`, with further agents. */
  static withAgents(count: number, ...jobs: readonly object[]): Promise<Nights> {
    return Nights.#start(jobs, false, count);
  }

  /** Like `with`, for a Carillon that loses work on purpose. */
  static withFault(...jobs: readonly object[]): Promise<Nights> {
    return Nights.#start(jobs, true);
  }

  static async #start(jobs: readonly object[], dropsWork: boolean, outbound = 2): Promise<Nights> {
    const cluster = await Cluster.start({ agents: 0, outbound, dropsWork });
    cluster.admitOutbound();
    await cluster.runFor(MEMBERS_SETTLE_MS);
    await cluster.apply(jobs);
    await cluster.runFor(3_000);
    return new Nights(cluster);
  }

  /** Skips to the next time that it is this hour, and lets a few seconds pass. */
  async at(hour: number): Promise<void> {
    const { cluster } = this;
    const todayMs = cluster.nowMs - (cluster.nowMs % DAY_MS) + hour * HOUR_MS;
    await cluster.runFor(2_000);
    cluster.skipTo((todayMs > cluster.nowMs ? todayMs : todayMs + DAY_MS) - 3_000);
    await cluster.runFor(10_000);
  }

  /** Each night ends after the catch-up window. */
  async pass(nights = 1): Promise<void> {
    for (let night = 0; night < nights; night += 1) for (const hour of [2, 2.2, 3.1]) await this.at(hour);
  }

  async switchOff(host: string): Promise<void> {
    this.cluster.crashHost(host);
    await this.cluster.runFor(90_000);
  }

  async switchOn(host: string): Promise<void> {
    this.cluster.startHost(host);
    await this.cluster.runFor(15_000);
  }

  /** Runs a command, and waits for its effects. */
  async do(line: string): Promise<string> {
    const { text } = await this.cluster.must(line);
    await this.cluster.runFor(5_000);
    return text;
  }

  async verdict(job: string): Promise<string> {
    return (await this.cluster.ask<{ verdict: string }>('GET', `/v1/jobs/${job}?health=true`)).verdict;
  }

  async nodes(job: string): Promise<Readonly<Record<string, string>>> {
    const { nodes } = await this.cluster.ask<{ nodes: { node: string; verdict: string }[] }>(
      'GET',
      `/v1/jobs/${job}/nodes`,
    );
    return Object.fromEntries(nodes.map(({ node, verdict }) => [node, verdict]));
  }

  /** Returns the job, the day of the month and the nodes of each run that is not done. */
  async listed(): Promise<readonly string[]> {
    const runs = await this.cluster.notDone();
    return runs
      .map(({ job, scheduled_at: at, nodes = [] }) => [job, Number(at.slice(8, 10)), ...nodes].join(' '))
      .sort();
  }

  /** Returns the day of the month and the node of each success. */
  successes(job: string): readonly string[] {
    const starts = this.cluster.starts.filter((start) => start.job === job && start.end === 'success');
    return starts.map(({ scheduledMs, node }) => `${Math.floor(scheduledMs / DAY_MS) + 1} ${node}`).sort();
  }

  /** Returns all alerts so far, after the time in which they are combined. */
  async alerts(): Promise<readonly string[]> {
    await this.cluster.runFor(70_000);
    return this.cluster.messages.map((message) => JSON.stringify(message)).filter((text) => !/summary/i.test(text));
  }
}
