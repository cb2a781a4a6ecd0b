import { beforeEach, describe, expect, it } from 'vitest';
import type { DispatcherCommand } from '../../../../actors/dispatcher/protocol.ts';
import type { LeadershipEvent, LogCommand } from '../../../../actors/log/protocol.ts';
import { definition } from '../../../../actors/scheduler/actor.ts';
import { schedulerLimits } from '../../../../actors/scheduler/core/limits.ts';
import type { SchedulerCommand } from '../../../../actors/scheduler/protocol.ts';
import { instantOfMs, jobName, logIndex, nodeName, term, wallMs } from '../../../../src/common/units.ts';
import { cronExtensions } from '../../../../src/schedule/cron-extensions.ts';
import { commandLevel, oldestLevel } from '../../../../src/state/machine/command-levels.ts';
import { scheduleLimits } from '../../../../src/state/schedules/limits.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { testZones } from '../../../support/state/schedules.ts';
import { StateHarness, T0 } from '../../../support/state/state-harness.ts';

type Propose = Extract<LogCommand, { type: 'propose' }>;
type Due = Extract<DispatcherCommand, { type: 'due' }>;

/** The scheduler with a real state machine. `test/interaction/scheduler` describes its rules. */
class Scheduler {
  readonly actor = new ActorHarness<SchedulerCommand>('scheduler');
  readonly state = new StateHarness(undefined, oldestLevel);

  constructor(hasRules = true) {
    if (hasRules) this.state.adoptRules();
    const store = { open: () => this.state.store };
    this.actor.start(
      definition,
      { nodeName: nodeName('n0') },
      { store, zones: testZones, localZone: 'UTC', extensions: cronExtensions },
    );
    this.actor.peerStarted('state');
    this.actor.peerStarted('log');
  }

  lead(cluster: Partial<LeadershipEvent> = {}): void {
    this.actor.deliver({ type: 'following', appliedIndex: this.state.reader.appliedIndex() });
    this.actor.deliver({ type: 'dueWanted', term: term(1) });
    const place = { readableFrom: logIndex(1), barrier: logIndex(0), ...cluster };
    this.actor.deliver({ type: 'leadership', term: term(1), leader: nodeName('n0'), isLeader: true, ...place });
  }

  takeProposals(): readonly Propose[] {
    return this.actor.takeMessages<LogCommand>().filter((message) => message.type === 'propose');
  }

  takeDue(): string[] {
    return this.actor
      .takeMessages<Due>()
      .filter(({ type }) => type === 'due')
      .flatMap(({ launches }) =>
        launches.map(({ name, scheduledAtMs }) => `${name}+${(scheduledAtMs - this.state.nowMs) / 1000}`),
      );
  }
}

let scheduler: Scheduler;
beforeEach(() => {
  scheduler = new Scheduler();
});

describe('the scheduler', () => {
  it('subscribes to other actors each time they start', () => {
    expect(scheduler.actor.messages('state')).toMatchObject([{ type: 'watchState' }]);
    expect(scheduler.actor.messages('log')).toMatchObject([{ type: 'watchLeadership' }]);
    scheduler.actor.peerStarted('state');
    expect(scheduler.actor.messages('state')).toHaveLength(2);
    expect(scheduler.actor.isReady).toBe(true);
  });

  it('adopts no rules while the cluster has a server of an earlier release', () => {
    scheduler = new Scheduler(false);
    const adopts = (): boolean => scheduler.takeProposals().some(({ level }) => level === commandLevel);
    scheduler.lead({ commandLevel: oldestLevel });
    expect(adopts()).toBe(false);
    scheduler.lead({ commandLevel });
    scheduler.actor.advance(2 * scheduleLimits.dueRetryMs);
    expect(adopts()).toBe(true);
  });

  it('repeats a maintenance command that the log has refused, but only while it leads', () => {
    scheduler.lead();
    const [first] = scheduler.takeProposals();
    expect(first).toMatchObject({ mayForward: false });
    scheduler.actor.deliver({ type: 'proposalRefused', sequence: first?.sequence ?? 0, reason: 'storage_full' });
    scheduler.actor.advance(2 * scheduleLimits.dueRetryMs);
    expect(scheduler.takeProposals()).not.toEqual([]);
    scheduler.lead({ isLeader: false });
    scheduler.actor.advance(2 * scheduleLimits.dueRetryMs);
    expect(scheduler.takeProposals()).toEqual([]);
  });

  it('sends the intervals between missed due times', () => {
    const catchup = { policy: 'skip', window: '60s', cap: 1 } as const;
    scheduler.state.setJob('missed', { schedule: '0,5,20 * * * * *', catchup });
    scheduler.actor.advance(75_000);
    scheduler.lead();
    const missed = scheduler.actor
      .takeMessages<Due>()
      .flatMap((message) => (message.type === 'due' ? message.missed : []));
    expect(missed).toMatchObject([{ name: 'missed', count: 3 }]);
    expect(missed[0]?.gapsMs).toEqual([5_000, 15_000]);
  });

  it('uses the latest schedule of a job if the state is ahead of the changes that it receives', () => {
    const { state, actor } = scheduler;
    const eventOf = (change: () => void): SchedulerCommand => {
      const [known, after] = [state.changes.length, state.reader.appliedIndex()];
      change();
      return { type: 'changed', after, appliedIndex: state.reader.appliedIndex(), changes: state.changes.slice(known) };
    };
    scheduler.lead();
    const first = eventOf(() => {
      state.apply({ type: 'setTimezone', timezone: 'Europe/Berlin', changedAtMs: null });
      state.setJob('report', { schedule: '@every 1h' });
    });
    const second = eventOf(() => state.setJob('report', { schedule: '@every 5s' }));
    actor.deliver(first);
    actor.deliver(second);
    actor.advance(5_000);
    expect(scheduler.takeDue()).toEqual(['report+5']);
  });

  describe('with more jobs than it reads in one turn', () => {
    const count = schedulerLimits.jobsPerSchedulerTurn + 50;
    beforeEach(() => {
      for (let index = 0; index < count; index += 1) scheduler.state.setJob(`job-${index}`, { schedule: '@every 1h' });
      scheduler.state.setJob('overdue', { schedule: '@every 10s' }, instantOfMs(wallMs(T0 + 10_000)));
      scheduler.state.nowMs = wallMs(scheduler.state.nowMs + 12_000);
      scheduler.actor.advance(12_000);
    });

    it('sends overdue launches before it has read all jobs', () => {
      scheduler.lead();
      expect(scheduler.takeDue()).toEqual(['overdue+-2']);
      expect(scheduler.actor.gauges.get('scheduler_jobs')).toBeUndefined();
      scheduler.actor.advance(1);
      expect(scheduler.actor.gauges.get('scheduler_jobs')).toBe(count + 1);
    });

    it('applies job changes before it has read all jobs', () => {
      scheduler.lead();
      scheduler.takeDue();
      const { changes, reader } = scheduler.state;
      const [known, after] = [changes.length, reader.appliedIndex()];
      scheduler.state.apply({ type: 'deleteJob', name: jobName('overdue') });
      scheduler.state.apply({ type: 'deleteJob', name: jobName('job-99') });
      scheduler.state.setJob('job-0', { schedule: '@every 5s' });
      scheduler.actor.deliver({
        type: 'changed',
        after,
        appliedIndex: reader.appliedIndex(),
        changes: changes.slice(known),
      });
      scheduler.actor.advance(1);
      expect(scheduler.actor.gauges.get('scheduler_jobs')).toBe(count - 1);
      scheduler.actor.advance(4_999);
      expect(scheduler.takeDue()).toEqual(['job-0+5']);
    });
  });
});
