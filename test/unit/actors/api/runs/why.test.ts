import { beforeEach, describe, expect, it } from 'vitest';
import { changesOf } from '../../../../../actors/api/jobs/job-changes.ts';
import { JobTimes } from '../../../../../actors/api/runs/why/read-situation.ts';
import { jobName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { plainEnding } from '../../../../../src/state/runs/attempts/endings.ts';
import { describeSkip } from '../../../../../src/state/runs/explanations/reason-texts.ts';
import { because } from '../../../../../src/state/runs/reasons/reasons.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';
import { NODE } from '../../../../support/state/state-harness.ts';

let world: WhyWorld;
beforeEach(() => {
  world = new WhyWorld('2027-03-22T00:00:00+01:00');
  world.by('ann').set('report', { schedule: '0 0 * * * *', timezone: 'Europe/Berlin' });
});

it('explains that a job will not run because it has failed too often', () => {
  world.api.state.adoptRules();
  world.set('report', { schedule: '0 0 * * * *', timezone: 'Europe/Berlin', pause_after_failures: 2 });
  for (const hour of ['01', '02']) world.run('report', `2027-03-22T${hour}:00:00+01:00`, { outcome: 'failed' });
  const { answer, facts } = world.ask('report', '2027-03-22T04:00:00+01:00');
  expect(answer).toBe("Won't run at 04:00 on Mon 22 March: the schedule is paused because of 2 failures in a row");
  expect(facts.filter(({ kind }) => kind === 'pause')).toHaveLength(1);
});

describe('why a job ran', () => {
  it('explains why a run started, with all conditions, and the due times before and after it', () => {
    world.run('report', '2027-03-22T02:00:00+01:00', { tookMs: 5_000 });
    world.run('report', '2027-03-22T03:00:00+01:00');
    const run = { job: 'report', execution: expect.stringMatching(/-n0$/), trigger: '' };
    expect(world.ask('report')).toEqual({
      job: 'report',
      at: '2027-03-22T03:00:00+01:00',
      timezone: 'Europe/Berlin',
      answer: 'Succeeded on n0 after 1 min',
      verdict: 'fine',
      outcome: 'succeeded',
      decided_by: 'run',
      detail: '',
      actions: [],
      facts: [
        {
          kind: 'definition',
          text: 'Schedule 0 * * * *, Europe/Berlin. Created at 00:00 by ann',
          at: '2027-03-22T00:00:00+01:00',
          definition: { schedule: '0 0 * * * *', timezone: 'Europe/Berlin', created: true, by: 'ann' },
        },
        {
          kind: 'previous',
          text: 'Succeeded on n0 after 5 s',
          at: '2027-03-22T02:00:00+01:00',
          run,
          outcome: 'succeeded',
        },
        { kind: 'calendar', text: 'No calendar excludes Mon 22 March', at: '2027-03-22T03:00:00+01:00' },
        { kind: 'pause', text: 'Not paused', at: '2027-03-22T03:00:00+01:00' },
        { kind: 'run', text: 'Started on n0', at: '2027-03-22T03:00:00+01:00', run },
        {
          kind: 'run',
          text: 'Succeeded on n0 after 1 min',
          at: '2027-03-22T03:01:00+01:00',
          run,
          outcome: 'succeeded',
        },
      ],
      around: [
        { at: '2027-03-22T01:00:00+01:00', outcome: 'not_stored', decided_by: 'definition' },
        { at: '2027-03-22T02:00:00+01:00', outcome: 'succeeded', decided_by: 'run', run, duration_ms: 5_000 },
        { at: '2027-03-22T03:00:00+01:00', outcome: 'succeeded', decided_by: 'run', run, duration_ms: 60_000 },
        { at: '2027-03-22T04:00:00+01:00', outcome: 'upcoming', decided_by: 'definition' },
        { at: '2027-03-22T05:00:00+01:00', outcome: 'upcoming', decided_by: 'definition' },
      ],
    });
  });
});

const NOON = '2027-03-22T12:00:00+01:00';
const LATER = '2027-03-22T12:10:00+01:00';

/** Brings the job `report` into a state. Its due time is noon. */
type Prepare = () => void;

const set = (fields: object): void =>
  world.set('report', { schedule: '0 0 * * * *', timezone: 'Europe/Berlin', ...fields });
const launch = (options: Parameters<WhyWorld['launch']>[2] = {}): void => world.launch('report', NOON, options);
/** Starts a run at 11:00 that is still active at noon. */
const startEarlier = (): void => world.launch('report', '2027-03-22T11:00:00+01:00');

const states: readonly (readonly [state: string, outcome: string, answer: string, prepare: Prepare])[] = [
  ['running', 'running', 'Still running on n0 since 12:00', () => launch()],
  [
    'running after a late launch',
    'running',
    'Still running on n0 since 12:00:30, but started 30 s late: the servers started it late, after an outage or under high load',
    () => launch({ lateMs: 30_000 }),
  ],
  [
    'running on one of its nodes',
    'running',
    'Still running on n0 since 12:00',
    () => {
      launch({ nodes: ['n0', 'n1'] });
      world.finish('report', {}, world.running('report')[1]);
    },
  ],
  [
    'waiting for a retry',
    'waiting',
    'Failed; attempt 2 of 2 starts at 12:15',
    () => {
      set({ retries: 1 });
      launch();
      world.finish('report', { outcome: 'failed', retryAt: '2027-03-22T12:15:00+01:00' });
    },
  ],
  [
    'waiting after its node was lost',
    'waiting',
    'Lost and not repeated yet: waiting for a node',
    () => {
      set({ on_lost: 'rerun' });
      launch();
      world.finish('report', { outcome: 'lost', retryAt: NOON });
    },
  ],
  [
    'queued behind the previous run',
    'waiting',
    'Not started yet: waiting for the previous run to end',
    () => {
      set({ concurrency: 'queue' });
      startEarlier();
      launch();
    },
  ],
  [
    'waiting until the previous run has stopped',
    'waiting',
    'Not started yet: waiting until the previous run has stopped',
    () => {
      set({ concurrency: 'replace' });
      startEarlier();
      launch();
    },
  ],
  [
    'waiting because of max_executions',
    'waiting',
    'Not started yet: too many attempts of the job are running (max_executions: 1)',
    () => {
      set({ max_executions: 1 });
      startEarlier();
      launch();
    },
  ],
  [
    'waiting because of the size of a rollout',
    'waiting',
    'Not started yet: too many attempts of the job are running (rollout.at_once: 1)',
    () => {
      set({ rollout: { at_once: 1 } });
      startEarlier();
      launch();
    },
  ],
  [
    'waiting for the pool',
    'waiting',
    'Not started yet: the pool disks is full',
    () => {
      world.apply({ type: 'setPool', name: 'disks', size: 1 });
      set({ pool: 'disks' });
      startEarlier();
      launch();
    },
  ],
  [
    'waiting for capacity of its node',
    'waiting',
    'Not started yet: its node is busy starting other runs, or has reached its limit of concurrent attempts',
    () => launch({ waits: true }),
  ],
  [
    'waiting for a node with its tags',
    'waiting',
    'Not started yet: no running node has the tags gpu=true',
    () => {
      set({ tags: { gpu: 'true' }, catchup: { policy: 'once', window: '1h' } });
      launch({ nodes: [], awaitsNode: true });
    },
  ],
  [
    'failed',
    'failed',
    'Failed on n0 after 1 min',
    () => {
      launch();
      world.finish('report', { outcome: 'failed' });
    },
  ],
  [
    'failed after a retry',
    'failed',
    'Failed on n0 after 2 attempts',
    () => {
      set({ retries: 1 });
      launch();
      world.finish('report', { outcome: 'failed', retryAt: '2027-03-22T12:05:00+01:00' });
      world.assign('2027-03-22T12:05:00+01:00');
      world.finish('report', { outcome: 'failed' });
    },
  ],
  [
    'failed on one of its nodes',
    'partially_failed',
    'Failed on some nodes and succeeded on others',
    () => {
      launch({ nodes: ['n0', 'n1'] });
      world.finish('report');
      world.finish('report', { outcome: 'failed' });
    },
  ],
  [
    'lost',
    'lost',
    'Lost: n0 stopped responding during the run',
    () => {
      launch();
      world.finish('report', { outcome: 'lost' });
    },
  ],
  [
    'stopped by a user',
    'stopped',
    'Stopped by ann after 1 min',
    () => {
      launch();
      world.stop('report');
      world.finish('report', { outcome: 'failed' });
    },
  ],
  [
    'skipped because the previous run was active',
    'skipped',
    'Skipped: the previous run was still active',
    () => {
      set({ concurrency: 'forbid' });
      startEarlier();
      launch();
    },
  ],
  [
    'skipped because its queue was full',
    'skipped',
    'Skipped: another run was already waiting (queue_limit: 1)',
    () => {
      set({ concurrency: 'queue' });
      world.launch('report', '2027-03-22T10:00:00+01:00');
      startEarlier();
      launch();
    },
  ],
  [
    'replaced before it started',
    'skipped',
    'Skipped: the next run replaced it before it had started',
    () => {
      set({ concurrency: 'replace' });
      startEarlier();
      launch();
      world.launch('report', '2027-03-22T12:05:00+01:00');
    },
  ],
  [
    'skipped because no node has its tags',
    'missed',
    'Missed: no running node had the tags of the job',
    () => launch({ nodes: [] }),
  ],
  [
    'disabled while it waited',
    'skipped',
    'Skipped: the job was disabled before the run could start',
    () => {
      set({ concurrency: 'queue' });
      startEarlier();
      launch();
      set({ concurrency: 'queue', disabled: true });
      world.assign('2027-03-22T12:06:00+01:00');
    },
  ],
  [
    'skipped because a parameter has no value',
    'missed',
    'Missed: the parameter day is required and has no default',
    () => {
      // The API rejects this job, but earlier releases accepted it.
      const params = [{ name: 'day', default: null, choices: null, help: null, required: true }];
      world.api.state.setJob('report', { schedule: '0 0 * * * *', timezone: 'Europe/Berlin', params });
      launch();
    },
  ],
  [
    'skipped because too many executions were waiting',
    'missed',
    'Missed: too many runs were waiting for their node: add nodes, or raise --max-executions if it is set',
    () => {
      const nodes = Array.from({ length: 1_000 }, (__, at) => `n${at}`);
      world.launch('report', '2027-03-22T11:00:00+01:00', { waits: true, nodes });
      launch({ waits: true });
    },
  ],
  ['missed', 'missed', 'Missed: no server at 12:00', () => world.missed('report', NOON, NOON, 1)],
];

it.each(states)('explains a run that is %s', (_, outcome, answer, prepare) => {
  prepare();
  world.clock(LATER);
  expect(world.ask('report', '12:00')).toMatchObject({ outcome, answer });
});

const lateStarts: readonly (readonly [cause: string, reason: string, prepare: Prepare])[] = [
  [
    'a queue',
    'it waited for the previous run to end',
    () => {
      set({ concurrency: 'queue' });
      startEarlier();
      launch();
      world.finish('report', { tookMs: 62 * 60_000 });
    },
  ],
  [
    'max_executions',
    'too many attempts of the job were running (max_executions: 1)',
    () => {
      set({ max_executions: 1 });
      startEarlier();
      launch();
      world.finish('report', { tookMs: 62 * 60_000 });
    },
  ],
  [
    'the capacity of its node',
    'its node was busy starting other runs, or had reached its limit of concurrent attempts',
    () => launch({ waits: true }),
  ],
  [
    'a node with its tags',
    'no node could run it earlier',
    () => {
      set({ tags: { gpu: 'true' }, catchup: { policy: 'once', window: '1h' } });
      launch({ nodes: [], awaitsNode: true });
    },
  ],
];

it.each(lateStarts)('explains a late start that was caused by %s', (_, reason, prepare) => {
  prepare();
  world.assign('2027-03-22T12:02:00+01:00');
  world.finish('report');
  expect(world.ask('report', '12:00').answer).toBe(`Succeeded on n0 after 1 min, but started 2 min late: ${reason}`);
});

it('explains a late start that was caused by a delay on the node', () => {
  launch();
  world.finish('report', { startedAt: '2027-03-22T12:00:05+01:00' });
  expect(world.ask('report').answer).toBe(
    'Succeeded on n0 after 1 min, but started 5 s late: its node started it late',
  );
});

describe('a time in the future', () => {
  const upcoming = (): string => world.ask('report', 'tomorrow 12:00').answer;

  it('for a time in the future, explains when the job will run next, or what prevents that run', () => {
    expect(upcoming()).toBe('Will run at 12:00 on Tue 23 March');
    world.api.leader = null;
    expect(upcoming()).toBe(
      'Will run at 12:00 on Tue 23 March if there is a leader by then: there has been none since 00:00 on Mon 22 March',
    );
    set({ tags: { gpu: 'true' } });
    world.api.leader = NODE;
    expect(upcoming()).toBe(
      'Will only run at 12:00 on Tue 23 March if a node joins: no running node has the tags gpu=true',
    );
    set({ disabled: true });
    expect(upcoming()).toBe("Won't run: the job was disabled at 00:00 on Mon 22 March by ann");
  });

  it('for a time in the future, mentions the pause that prevents the run', () => {
    const body = JSON.stringify({ until: '2027-03-24T00:00:00Z', reason: 'upgrade' });
    expect(world.api.send('POST', '/v1/schedule-pauses', { body }).status).toBe(201);
    expect(upcoming()).toBe("Won't run at 12:00 on Tue 23 March: schedules are paused until 01:00 on Wed 24 March");
  });
});

describe('a job that runs after others', () => {
  beforeEach(() => {
    world.set('load', { schedule: '@manually' });
    set({ schedule: '', after: { jobs: ['load'] } });
  });

  it('explains the runs of a job that runs after other jobs by the state of these parents', () => {
    expect(world.ask('report').answer).toBe("Didn't run: no run of load had ended at that time");
    world.runManually('load', NOON);
    world.clock('2027-03-22T12:00:30+01:00');
    expect(world.ask('report').answer).toBe("Didn't run: load was still running since 12:00");
    world.finish('load');
    expect(world.ask('report', '12:01').answer).toBe('Not started yet: waiting for a node');
    world.assign('2027-03-22T12:01:00+01:00');
    world.finish('report');
    const { answer, facts } = world.ask('report');
    expect(answer).toBe('Succeeded on n0 after 1 min');
    expect(facts.map(({ text }) => text)).toContain('load succeeded at 12:01');
  });
});

it('explains manual runs, and due times whose outcome is no longer stored', () => {
  launch();
  world.finish('report');
  world.runManually('report', '2027-03-22T12:20:07+01:00');
  world.finish('report');
  const { facts, around } = world.ask('report', '12:20');
  expect(facts.map(({ text }) => text)).toContain('Started manually on n0');
  expect(around.map(({ at }) => at.slice(11, 19))).toEqual([
    '11:00:00',
    '12:00:00',
    '12:20:07',
    '13:00:00',
    '14:00:00',
  ]);
  world.clock('2027-03-30T12:00:00+02:00');
  expect(world.ask('report', '2027-03-22 14:00')).toMatchObject({
    outcome: 'not_stored',
    answer: 'The job was due, but outcomes are only stored for 7 days',
  });
});

it('explains a manual run that failed on some nodes', () => {
  world.clock('2027-03-22T12:20:00+01:00');
  world.api.state.run('report', ['n0', 'n1']);
  world.finish('report');
  world.finish('report', { outcome: 'failed' });
  expect(world.ask('report', '12:20')).toMatchObject({
    outcome: 'partially_failed',
    answer: 'Failed on some nodes and succeeded on others',
  });
});

it('names the run that prevented another one, with its start and its end', () => {
  set({ concurrency: 'forbid' });
  startEarlier();
  launch();
  world.finish('report', { tookMs: 82 * 60_000 });
  const { detail, facts } = world.ask('report', '12:00');
  expect(detail).toBe('The run of 11:00 on n0 took 1 h 22 min, usually 1 h 22 min');
  expect(facts.map(({ kind, text, at }) => `${at?.slice(11, 16)} ${kind}: ${text}`).slice(1)).toEqual([
    '11:00 previous: Started on n0',
    '12:00 calendar: No calendar excludes Mon 22 March',
    '12:00 pause: Not paused',
    '12:00 overlap: A run is skipped if the previous one is still active (concurrency: forbid)',
    '12:22 previous: Succeeded on n0 after 1 h 22 min',
    '13:00 next: Will run at 13:00 on Mon 22 March',
  ]);
});

it('names the run that has repeated a missed due time, and its result', () => {
  world.api.state.adoptRules();
  world.missed('report', NOON, NOON, 1);
  world.clock(LATER);
  const dueTimes = [wallMs(Date.parse(NOON))];
  const nowNs = wallNsOf(world.api.state.nowMs);
  world.by('ben').apply({ type: 'backfill', name: jobName('report'), nowNs, dueTimes, atOnce: 1 });
  world.assign('2027-03-22T12:10:00+01:00');
  world.finish('report');
  expect(world.ask('report', '12:00').answer).toBe(
    'Missed: no server at 12:00. Backfill of 12:00 by ben succeeded at 12:11',
  );
});

describe('offline nodes', () => {
  const rollout = { rollout: { at_once: 1 }, catchup: { policy: 'once', window: '6h' }, tags: { role: 'web' } };
  const factsOf = (kind: string): readonly string[] =>
    world
      .ask('report', '12:00')
      .facts.filter((fact) => fact.kind === kind)
      .map(({ text }) => text);

  it('are named if a run waits for them', () => {
    world.setNodes({ web1: 'alive', web2: 'failed' });
    set(rollout);
    launch({ nodes: ['web1'], absentNodes: ['web2'] });
    expect(factsOf('nodes')).toEqual(['1 of 2 nodes with role=web up, web2 offline']);
    world.finish('report');
    expect(world.ask('report', '12:00')).toMatchObject({
      outcome: 'waiting',
      answer: 'Not finished yet: waiting for web2, which is offline',
    });
  });

  it('are named if a run is skipped because they may still run the job', () => {
    world.setNodes({ web1: 'alive', web2: 'failed' });
    set({ ...rollout, concurrency: 'forbid' });
    world.launch('report', '2027-03-22T11:00:00+01:00', { nodes: ['web2'] });
    launch({ nodes: ['web1'] });
    expect(world.ask('report', '12:00').detail).toBe(
      'The run of 11:00 on web2 may still be running, because the node is offline',
    );
  });

  it('are not mentioned if they have left the cluster', () => {
    world.setNodes({ web1: 'alive', web2: 'left' });
    world.api.members = world.api.members.map((one) => (one.name === 'web2' ? { ...one, hasLeft: true } : one));
    set(rollout);
    launch({ nodes: ['web1'] });
    expect(factsOf('nodes')).toEqual(['1 of 1 node with role=web up']);
  });

  it('are not confused with nodes whose tags differ in upper and lower case', () => {
    world.setNodes({ web1: 'alive' });
    world.setNodes({ web2: 'alive' }, { Role: 'Web' });
    set({ tags: { role: 'web' } });
    launch({ nodes: ['web1'] });
    const difference = 'web2 has the tag Role=Web instead of role=web';
    expect(factsOf('nodes')).toContain(`The job doesn't run on each node: ${difference}. Tags are case-sensitive`);
    world.setNodes({ web1: 'failed' });
    expect(factsOf('nodes')).toEqual([
      `At the moment, no running node has the tags role=web; ${difference} (tags are case-sensitive)`,
    ]);
  });
});

it('explains local times that occur twice', () => {
  set({ schedule: '0 30 2 * * *', clock_change: 'once' });
  world.clock('2027-10-31T12:00:00+01:00');
  const { answer, facts } = world.ask('report', '2027-10-31T02:30:00+01:00');
  expect(answer).toBe('Not due at 02:30: the previous due time was 02:30, the next one is 02:30 on Mon 1 November');
  expect(facts.map(({ text }) => text)).toContain(
    'Clocks were set back from 03:00 to 02:00, so this hour occurred twice',
  );
});

it('explains stored reasons for skipped runs, such as too many unfinished runs', () => {
  launch();
  const situation = new JobTimes(
    world.api.services,
    jobName('report'),
    changesOf(world.api.services.state, jobName('report')) ?? [],
  );
  const texts = [
    because('too_many_runs'),
    because('rolled_back'),
    because('not_yet_valid'),
    because('expired'),
    because('quarantined', 'x'),
  ].map((reason) => describeSkip(reason, situation.at(wallMs(Date.parse(NOON)))).text);
  expect(texts).toEqual([
    'the job had reached the maximum of 16384 unfinished runs',
    'the cluster was restored from an older copy of its data, so the job may already have run',
    'the schedule of the job had not taken effect yet',
    'the job had expired',
    'the job was disabled because of an error',
  ]);
});

it.each([
  ['03:00', '2027-03-22T03:00:00+01:00'],
  ['yesterday 03:00', '2027-03-21T03:00:00+01:00'],
  ['2027-03-28 02:30', '2027-03-28T03:00:00+02:00'],
  ['2027-10-31 02:30:10', '2027-10-31T02:30:10+02:00'],
  ['2027-03-22T03:00:00Z', '2027-03-22T04:00:00+01:00'],
  ['2027-03-22T03:00:00+02:00', '2027-03-22T02:00:00+01:00'],
])('reads the time %s in the time zone of the job', (text, time) => {
  expect(world.ask('report', text).at).toBe(time);
});

it('does not guess what happened before the oldest stored version of the job', () => {
  world.api.signature = {};
  world.set('imported', { schedule: '0 0 * * * *' });
  expect(world.ask('imported', 'yesterday 12:00')).toMatchObject({
    outcome: 'not_stored',
    answer: 'Not known: the definition of the job at that time is not stored',
  });
});

it('explains a time in the time zone of the user, but the schedule in that of the job', () => {
  world.run('report', '2027-03-22T03:00:00+01:00');
  const ask = (query: string) => JSON.parse(textOf(world.api.send('GET', `/v1/jobs/report/why?${query}`)));
  expect(ask('at=2027-03-22%2011:00&timezone=Asia/Tokyo')).toMatchObject({
    at: '2027-03-22T11:00:00+09:00',
    timezone: 'Asia/Tokyo',
    outcome: 'succeeded',
    facts: [
      {
        text: 'Schedule 0 * * * *, Europe/Berlin. Created at 08:00 by ann',
        definition: { timezone: 'Europe/Berlin' },
      },
      ...Array(5).fill({}),
    ],
  });
  expect(ask('timezone=Atlantis').code).toBe('query_invalid');
});

it('rejects invalid times and unknown jobs', () => {
  expect(() => world.ask('report', 'noon')).toThrow('query_invalid');
  expect(() => world.ask('other')).toThrow('job_not_found');
});

describe('a job at the end of a chain', () => {
  const at = (time: string): string => `2027-03-23T${time}:00+01:00`;
  const causes: readonly (readonly [cause: string, answer: string, happen: () => void])[] = [
    ['failed', 'import failed at 02:01', () => world.run('import', at('02:00'), { outcome: 'failed' })],
    [
      'was missed',
      'import was missed at 02:00: no server started it in time, for example because there was no leader',
      () => world.missed('import', at('02:00'), at('02:00'), 1),
    ],
    [
      'found no node',
      'import was missed at 02:00: no running node had the tags of the job',
      () => world.launch('import', at('02:00'), { nodes: [] }),
    ],
    [
      'was paused',
      'import was skipped at 02:00: schedules were paused (upgrade)',
      () => {
        world.clock(at('01:00'));
        const body = JSON.stringify({ until: at('05:00'), reason: 'upgrade', selector: { names: ['import'] } });
        expect(world.api.send('POST', '/v1/schedule-pauses', { body }).status).toBe(201);
        world.launch('import', at('02:00'));
      },
    ],
    [
      'is disabled',
      'import is disabled',
      () => {
        world.clock(at('01:00'));
        world.set('import', { schedule: '0 0 2 * * *', timezone: 'Europe/Berlin', disabled: true });
      },
    ],
  ];

  it.each(causes)('did not run because the first job of the chain %s', (_, answer, happen) => {
    world.set('import', { schedule: '0 0 2 * * *', timezone: 'Europe/Berlin' });
    world.set('load', { schedule: '', parent_job: 'import' });
    set({ schedule: '', after: { jobs: ['load'] } });
    world.run('import', '2027-03-22T14:00:00+01:00');
    for (const name of ['load', 'report']) {
      world.assign('2027-03-22T14:01:00+01:00');
      world.finish(name);
    }
    expect(world.ask('report').answer).toBe('Succeeded on n0 after 1 min');
    happen();
    world.clock(at('03:00'));
    expect(world.ask('report')).toMatchObject({ answer: `Didn't run: ${answer}`, decided_by: 'parent' });
  });
});

it('names a pause that began between the due time and the launch, but not for earlier runs', () => {
  world.api.state.adoptRules();
  world.launch('report', '2027-03-22T02:00:00+01:00');
  world.finish('report');
  world.clock('2027-03-23T02:00:01+01:00');
  const body = JSON.stringify({ until: '2027-03-23T02:30:00+01:00', reason: 'upgrade' });
  world.api.send('POST', '/v1/schedule-pauses', { body });
  world.launch('report', '2027-03-23T02:00:00+01:00', { lateMs: 2_000 });
  const pauseAt = (time: string) => world.ask('report', time).facts.find(({ kind }) => kind === 'pause')?.text;
  expect(pauseAt('02:00')).toMatch(/^Paused until 02:30.*upgrade/);
  expect(pauseAt('yesterday 02:00')).toBe('Not paused');
});

it('names the run after a pause, and its result', () => {
  world.api.state.adoptRules();
  world.clock('2027-03-22T01:30:00+01:00');
  const body = JSON.stringify({ until: '2027-03-22T02:30:00+01:00', reason: 'upgrade' });
  const { id } = JSON.parse(textOf(world.api.send('POST', '/v1/schedule-pauses', { body })));
  world.launch('report', '2027-03-22T02:00:00+01:00');
  const nowNs = wallNsOf(world.clock('2027-03-22T02:30:00+01:00'));
  world.apply({ type: 'resumeSchedules', id, nowNs, jobs: 10 });
  world.assign('2027-03-22T02:30:00+01:00');
  world.finish('report');
  expect(world.ask('report', '02:00').answer).toBe(
    'Skipped: schedules were paused (upgrade). Run after the pause succeeded at 02:31',
  );
});

describe('the offer to run a time that a pause has skipped', () => {
  const actionsAt = (time: string) => world.ask('report', time).actions;
  let pause: string;
  const resume = (): void => {
    const nowNs = wallNsOf(world.clock('2027-03-22T03:30:00+01:00'));
    world.apply({ type: 'resumeSchedules', id: pause, nowNs, jobs: 10 });
  };
  const start = (): void => world.assign('2027-03-22T03:30:00+01:00');

  beforeEach(() => {
    world.api.state.adoptRules();
    world.clock('2027-03-22T01:30:00+01:00');
    const body = JSON.stringify({ until: '2027-03-22T03:30:00+01:00' });
    pause = JSON.parse(textOf(world.api.send('POST', '/v1/schedule-pauses', { body }))).id;
    for (const hour of ['02', '03']) world.launch('report', `2027-03-22T${hour}:00:00+01:00`);
  });

  it('is never made for the time whose run follows the pause', () => {
    for (const step of [() => undefined, resume, start, () => world.finish('report')]) {
      step();
      expect(actionsAt('03:00').filter((action: string) => action !== 'stop')).toEqual([]);
    }
  });

  it('ends when the backfill for that time is requested', () => {
    for (const step of [resume, start, () => world.finish('report')]) step();
    expect(actionsAt('02:00')).toEqual(['backfill']);
    const body = '{"due_times":["2027-03-22T02:00:00+01:00"]}';
    expect(world.api.send('POST', '/v1/jobs/report/backfill', { body }).status).toBe(202);
    for (const step of [
      () => undefined,
      () => world.assign('2027-03-22T03:40:00+01:00'),
      () => world.finish('report'),
    ]) {
      step();
      expect(actionsAt('02:00').filter((action: string) => action !== 'stop')).toEqual([]);
    }
  });

  it('is not made while the job is disabled', () => {
    world.api.send('POST', '/v1/jobs/report/toggle');
    expect(actionsAt('02:00')).toEqual([]);
  });
});

it('marks runs with a different command', () => {
  world.by('ben').set('report', { schedule: '@manually' });
  world.clock('2027-03-22T02:00:00+01:00');
  const body = JSON.stringify({ command: 'exit 1' });
  expect(world.api.send('POST', '/v1/jobs/report/run', { body }).status).toBe(200);
  world.finish('report', { outcome: 'failed' });
  const { answer, facts } = world.ask('report');
  expect(answer).toBe('Failed on n0 after 1 min. The run had a different command or environment than the job');
  expect(facts.filter(({ kind }) => kind === 'run')[0]?.text).toMatch(/^Started .*\(different command\) on n0$/);
});

it('names the HTTP status of each failed attempt, also while the run waits for its retry', () => {
  const failure = (value: string) =>
    ({ outcome: 'failed', ending: plainEnding({ code: 'http_status', value }) }) as const;
  const lastFact = () => world.ask('report', NOON).facts.at(-1)?.text;
  const retryAt = new Date(Date.parse(NOON) + 600_000).toISOString();
  world.set('report', { schedule: '0 0 * * * *', timezone: 'Europe/Berlin', retries: 1 });
  world.run('report', NOON, { ...failure('429'), retryAt });
  expect(lastFact()).toBe('Failed on n0 after 1 min: HTTP 429 Too Many Requests');
  world.assign(retryAt);
  world.finish('report', failure('503'));
  expect(lastFact()).toBe('Failed on n0 after 1 min: HTTP 503 Service Unavailable');
});

it('a lost run has failed if its node later reports this', () => {
  world.launch('report', NOON);
  const [record] = world.running('report');
  world.finish('report', { outcome: 'lost' });
  expect(world.ask('report').answer).toBe('Lost: n0 stopped responding during the run');
  world.finish('report', { outcome: 'failed' }, record);
  expect(world.ask('report')).toMatchObject({
    outcome: 'failed',
    answer: 'Failed on n0 after 1 min',
  });
});

it('says how long the failed attempt took if the run was lost on another node', () => {
  world.api.state.adoptRules();
  world.launch('report', NOON, { nodes: ['n0', 'n1'] });
  const [first, second] = world.running('report');
  world.finish('report', { outcome: 'failed', tookMs: 10_000 }, first);
  world.finish('report', { outcome: 'lost', tookMs: 40_000 }, second);
  const { answer, facts } = world.ask('report');
  expect(answer).toBe('Failed after 10 s');
  expect(facts.filter(({ kind, outcome }) => kind === 'run' && outcome !== undefined)).toMatchObject([
    { outcome: 'failed' },
    { outcome: 'lost' },
  ]);
});

describe('a job that runs after another one', () => {
  beforeEach(() => {
    world.api.state.adoptRules();
    world.set('import', { schedule: '0 0 12 * * *', timezone: 'Europe/Berlin' });
    world.set('load', { schedule: '', after: { jobs: ['import'] } });
    world.launch('import', NOON);
  });

  it('starts if the other one reports its success after it was lost', () => {
    const [record] = world.running('import');
    world.finish('import', { outcome: 'lost' });
    world.finish('import', {}, record);
    world.clock(LATER);
    expect(world.ask('load').answer).toMatch(/^Not started yet/);
  });

  it('has not run yet if the other one is retried', () => {
    world.set('import', { schedule: '0 0 12 * * *', timezone: 'Europe/Berlin', retries: 1 });
    world.finish('import', { outcome: 'failed', retryAt: '2027-03-22T12:40:00+01:00' });
    expect(world.ask('load').answer).toBe("Didn't run: import failed; attempt 2 of 2 starts at 11:40");
  });

  it('did not run if a user has stopped the other one', () => {
    world.stop('import');
    world.finish('import', { outcome: 'failed' });
    world.clock(LATER);
    expect(world.ask('load').answer).toBe("Didn't run: import was stopped at 11:01");
  });
});

it('the result of an ephemeral job can still be read after its deletion', () => {
  world.api.state.adoptRules();
  world.set('once', { schedule: '0 0 12 * * *', timezone: 'UTC', ephemeral: true });
  world.run('once', NOON);
  expect(world.api.send('GET', '/v1/jobs/once').status).toBe(404);
  expect(world.ask('once')).toMatchObject({ outcome: 'succeeded' });
});

it('the result of the last run of a deleted job can still be read', () => {
  const world = new WhyWorld('2026-11-20T12:00:00Z');
  world.api.state.adoptRules();
  world.by('ann').set('backup', { schedule: '0 0 2 * * *', timezone: 'UTC' });
  world.launch('backup', '2026-11-21T02:00:00Z');
  world.clock('2026-11-21T02:10:00Z');
  world.by('ben').delete('backup');
  world.finish('backup', { outcome: 'failed', tookMs: 20 * 60_000 });
  expect(world.ask('backup', '2026-11-21T02:00:00Z')).toMatchObject({ outcome: 'failed' });
  expect(world.ask('backup')).toMatchObject({ at: '2026-11-21T02:00:00Z', outcome: 'failed' });
});

it('a run of a deleted job has succeeded if its node only reports this after the run was recorded as lost', () => {
  const world = new WhyWorld('2026-11-20T12:00:00Z');
  world.api.state.adoptRules();
  world.by('ann').set('backup', { schedule: '0 0 2 * * *', timezone: 'UTC' });
  world.launch('backup', '2026-11-21T02:00:00Z');
  const [record] = world.running('backup');
  world.by('ben').delete('backup');
  world.finish('backup', { outcome: 'lost' });
  expect(world.ask('backup')).toMatchObject({ outcome: 'lost' });
  world.finish('backup', {}, record);
  expect(world.ask('backup')).toMatchObject({ outcome: 'succeeded' });
});

it('names the runs of the parents in a blocked cycle, and lists the other blocked cycles', () => {
  world.api.state.adoptRules();
  for (const name of ['orders', 'prices']) world.set(name, { schedule: '0 0 * * * *', timezone: 'Europe/Berlin' });
  world.set('sales', { after: { jobs: ['orders', 'prices'] }, timezone: 'Europe/Berlin' });
  const dueAt = (hour: number): string => `2027-03-22T0${hour}:00:00+01:00`;
  for (const hour of [1, 2, 3]) {
    for (const name of ['orders', 'prices']) world.launch(name, dueAt(hour), { next: dueAt(hour + 1) });
    world.finish('orders', { outcome: 'failed' });
    world.finish('prices');
  }
  world.clock('2027-03-22T04:10:00+01:00');
  for (const name of ['orders', 'prices']) world.missed(name, dueAt(4), dueAt(4), 1, dueAt(5));
  const parentsAt = (hour: number) =>
    world.ask('sales', dueAt(hour)).facts.flatMap(({ kind, text }) => (kind === 'parent' ? text : []));
  expect(parentsAt(1)).toEqual(['orders failed at 01:01', 'prices succeeded at 01:01']);
  expect(parentsAt(2)).toEqual(['orders failed at 02:01', 'prices succeeded at 02:01']);
  expect(parentsAt(4)).toEqual(["orders didn't run at 04:00", "prices didn't run at 04:00"]);
  expect(world.ask('sales', dueAt(2)).around.map(({ at }) => at)).toEqual([1, 2, 3, 4].map(dueAt));
});

it('names the runs of parents that are due at different times after their blocked cycle was repaired', () => {
  world.api.state.adoptRules();
  world.set('orders', { schedule: '0 0 * * * *', timezone: 'Europe/Berlin' });
  world.set('prices', { schedule: '0 10 * * * *', timezone: 'Europe/Berlin' });
  world.set('sales', { after: { jobs: ['orders', 'prices'] }, timezone: 'Europe/Berlin' });
  const at = (time: string): string => `2027-03-22T${time}:00+01:00`;
  world.launch('orders', at('01:00'), { next: at('02:00') });
  world.finish('orders', { outcome: 'failed' });
  world.launch('prices', at('01:10'), { next: at('02:10') });
  world.finish('prices');
  world.clock(at('01:30'));
  const body = JSON.stringify({ runs: [{ job: 'orders', scheduled_at: at('01:00') }] });
  const started = world.api.send('POST', '/v1/reruns', { body });
  expect(started.status, textOf(started)).toBe(201);
  world.assign(at('01:30'));
  world.finish('orders');
  world.assign(at('01:31'));
  world.finish('sales');
  const parents = world.ask('sales', at('01:00')).facts.flatMap(({ kind, text }) => (kind === 'parent' ? text : []));
  expect(parents).toEqual(['orders failed at 01:01', 'prices succeeded at 01:11']);
});
