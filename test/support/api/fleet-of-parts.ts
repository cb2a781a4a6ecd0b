import { epoch, jobName, nodeName, wallNsOf, ZERO_INSTANT } from '../../../src/common/units.ts';
import { FateWorld } from './fate-world.ts';

/** The job `p` runs on all nodes with a tag. */
export class Fleet extends FateWorld {
  constructor(settings: object = {}) {
    super();
    this.save('p', { schedule: '@every 1m', tags: { role: 'shop' }, ...settings });
  }

  due(present: readonly string[], absent: readonly string[]): void {
    this.pass(60_000);
    const { nowMs } = this.state;
    const targets = present.map((node) => ({ node: nodeName(node), epoch: epoch(1) }));
    const { scheduleRevision } = this.state.job('p');
    const item = { name: jobName('p'), scheduleRevision, scheduledAtMs: nowMs, targets, next: ZERO_INSTANT };
    this.state.apply({
      type: 'launch',
      nowNs: wallNsOf(nowMs),
      items: [{ ...item, absentNodes: absent.map(nodeName) }],
    });
  }

  /** Starts the waiting parts of these nodes, and gives up all others. */
  assign(...present: readonly string[]): void {
    const items = this.state.reader.waitingWork(jobName('p')).map(({ job, stamp, node }) => ({
      job,
      stamp,
      targets: node !== null && present.includes(node) ? [{ node, epoch: epoch(1) }] : [],
    }));
    this.state.apply({ type: 'assign', nowNs: wallNsOf(this.state.nowMs), items });
  }

  /** Ends the running attempts, and returns their nodes. */
  finish(...failing: readonly string[]): readonly string[] {
    this.pass(1_000);
    const running = this.state.running('p');
    for (const one of running) this.state.finish(one, failing.includes(one.node) ? 'failed' : 'success');
    return running.map(({ node }) => node).sort();
  }
}
