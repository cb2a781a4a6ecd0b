import { describe, expect, it } from 'vitest';
import { attemptIdOf, wallNsOf } from '../../../../../src/common/units.ts';
import { resultToken } from '../../../../../src/security/result-tokens.ts';
import type { AttemptState, ReportedResult } from '../../../../../src/state/runs/attempts/attempt-state.ts';
import { type ReportKind, transitions } from '../../../../../src/state/runs/attempts/end-attempt.ts';
import type { FinishItem } from '../../../../../src/state/runs/command-fields.ts';
import type { AttemptRecord } from '../../../../../src/state/runs/records.ts';
import { runId } from '../../../../../src/state/runs/runs.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { NotifiedWorld } from '../../../../support/state/notified-world.ts';
import { finishItem } from '../../../../support/state/state-harness.ts';

/* Sends each report to an attempt in each state, and compares all that users see with what they see after a punctual result. */

type Report = readonly [kind: ReportKind, result?: ReportedResult];

const results = ['success', 'failed'] as const;
const withEachResult = (kind: ReportKind): readonly Report[] => results.map((result) => [kind, result]);

const reports: Readonly<Record<ReportKind, readonly Report[]>> = {
  accepted: [['accepted']],
  loss: [['loss']],
  result: withEachResult('result'),
  report: withEachResult('report'),
};

/** The sequences of reports that lead to each state. */
const pasts: Readonly<Record<AttemptState['type'], readonly (readonly Report[])[]>> = {
  running: [[]],
  awaited: [[['accepted']]],
  lost: [[['loss']], [['accepted'], ['loss']]],
  ended: reports.result.map((result) => [result]),
  reported: reports.report.map((report) => [report]),
  corrected: [
    ...reports.result.map((result): readonly Report[] => [['loss'], result]),
    [
      ['result', 'success'],
      ['report', 'failed'],
    ],
    [
      ['result', 'failed'],
      ['report', 'success'],
    ],
  ],
};

const key = Buffer.alloc(32, 1);
/** The first email about a problem is sent within this time. */
const SENDING_SECONDS = 4;
const [EARLIER_WORD, LAST_WORD] = ['the earlier word\n', 'error: the last word\n'];

/** A signed call with a child. Its first run has succeeded, and its second one is under way. */
class Call {
  readonly #api = new FateWorld();
  readonly #notified: NotifiedWorld;
  readonly #attempt: AttemptRecord;

  constructor() {
    this.#api.setSecret(`whsec_${key.toString('base64')}`);
    this.#api.save('p', {
      schedule: '@every 1h',
      executor: 'http',
      executor_config: { url: 'http://shop.example/', sign: 'key', result_within: '1h' },
      notify: { on: ['success', 'failure'], to: ['mail:ops@example.com', 'webhook:http://hooks.example/'] },
    });
    this.#api.save('child', { parent_job: 'p' });
    this.#finish(this.#launch(), 'success', 'the first run\n');
    this.#api.drain('child');
    this.#attempt = this.#launch();
    this.#api.state.changes.length = 0;
    this.#notified = new NotifiedWorld(this.#api.state);
  }

  get state(): AttemptState | undefined {
    return this.#api.state.attemptsOfJob('p').find(({ stamp }) => stamp === this.#attempt.stamp)?.state;
  }

  #launch(): AttemptRecord {
    this.#api.tick('p');
    return this.#api.state.running('p').at(-1) ?? expect.fail('the job must run');
  }

  #finish(attempt: AttemptRecord, outcome: FinishItem['outcome'], output: string, more?: Partial<FinishItem>): void {
    const { state } = this.#api;
    const nowNs = wallNsOf(state.nowMs);
    const item = { ...finishItem(attempt, outcome, output, state.nowMs), finishedAtNs: nowNs, ...more };
    state.apply({ type: 'finish', nowNs, items: [item] });
  }

  #send([kind, result = 'success']: Report, text: string): void {
    const attempt = this.#attempt;
    const token = resultToken(key, { job: 'p', id: attemptIdOf(attempt.stamp, attempt.node) });
    if (kind === 'accepted') this.#finish(attempt, 'success', '', { resultWithinMs: 3_600_000 });
    else if (kind === 'loss') this.#finish(attempt, 'lost', text);
    else if (kind === 'result') this.#finish(attempt, result, text);
    else this.#api.send('POST', `/ping/${token}${result === 'failed' ? '/fail' : ''}`, { body: text });
  }

  /** Returns the messages that follow. */
  async receive(all: readonly Report[], text: string) {
    const { mails, requests } = this.#notified;
    const [knownMails, knownRequests] = [mails.length, requests.length];
    for (const report of all) this.#send(report, text);
    await this.#notified.pass(SENDING_SECONDS);
    return {
      emails: mails.slice(knownMails).map(({ subject, text }) => ({ subject, text })),
      webhooks: requests.slice(knownRequests).map(({ body }) => JSON.parse(body)),
    };
  }

  /** Ends with a further run, whose comparison has to find the last success. */
  read() {
    const get = (path: string) => this.#api.ask('GET', `/v1/${path}`);
    const pathOf = ({ stamp, node }: AttemptRecord): string => `jobs/p/executions/${attemptIdOf(stamp, node)}`;
    const pages = {
      job: get('jobs/p'),
      attempt: get(pathOf(this.#attempt)),
      attempts: get('jobs/p/executions'),
      recent: get('executions?job=p'),
      byState: ['succeeded', 'failed', 'lost'].map((state) => get(`executions?job=p&state=${state}`).length),
      run: get(`runs/${runId(this.#attempt.runStamp)}`),
      runs: get('runs?job=p'),
      why: get('jobs/p/why'),
      notDone: get('not-repeated-runs?job=p'),
      problems: this.#api.problems,
      comparison: get(`${pathOf(this.#attempt)}/comparison`),
    };
    this.#api.state.assignAll();
    const runs = this.#api.state.running('child').length;
    this.#api.state.finishAll('child');
    const child = { runs, notDone: this.#api.notDone('child') };
    const next = this.#launch();
    this.#finish(next, 'failed', 'the next run\n');
    return { ...pages, child, nextComparison: get(`${pathOf(next)}/comparison`) };
  }
}

/** Returns each value in a JSON document with its path. */
const leavesOf = (value: unknown, path: string): readonly [string, unknown][] =>
  typeof value === 'object' && value !== null
    ? Object.entries(value).flatMap(([name, inner]) => leavesOf(inner, `${path}/${name}`))
    : [[path, value]];

async function play(past: readonly Report[], last: readonly Report[]) {
  const call = new Call();
  await call.receive(past, EARLIER_WORD);
  const before = call.state?.type;
  const messages = await call.receive(last, LAST_WORD);
  return { before, seen: new Map(leavesOf({ ...messages, ...call.read() }, '')) };
}

const played = new Map<string, ReturnType<typeof play>>();

/** Many cases are compared with the same one. */
function playOnce(...given: Parameters<typeof play>): ReturnType<typeof play> {
  const id = JSON.stringify(given);
  const outcome = played.get(id) ?? play(...given);
  played.set(id, outcome);
  return outcome;
}

interface Case {
  readonly type: AttemptState['type'];
  readonly past: readonly Report[];
  readonly report: Report;
}

const isConfirmation = ({ past, report }: Case): boolean => past.at(-1)?.[1] === report[1];
const isCorrection = (given: Case): boolean => !isConfirmation(given);
const isOverturned = (given: Case): boolean => isCorrection(given) && given.past.at(-1)?.[1] === 'success';

interface Difference {
  readonly paths: RegExp;
  readonly appliesTo: (given: Case) => boolean;
  /** Only these parts of a text may differ. Without it, the whole value may. */
  readonly parts?: RegExp;
}

/** All that may tell a late result from a punctual one. */
const declared: Readonly<Record<string, Difference>> = {
  'the attempt and its history say that the result was late': {
    paths: /\/late_(end|result)$|^\/why\/facts\/3\//,
    appliesTo: isCorrection,
  },
  'the answer adds what has become of the child': {
    paths: /\/answer$/,
    appliesTo: isCorrection,
    parts: /\. The result was reported late, and child [a-z ]+/,
  },
  "Dkron's counters keep the first result too": {
    paths: /^\/job\/((error|success)_count|last_(error|success))$/,
    appliesTo: () => true,
  },
  'a report is appended to the earlier output': {
    paths: /\/output$|^\/emails\/0\/text$/,
    appliesTo: ({ report }) => report[0] === 'report',
    parts: new RegExp(`${EARLIER_WORD}|reported a failure\n`, 'g'),
  },
  'so the comparison has more lines': {
    paths: /omparison\/output\//,
    appliesTo: ({ report }) => report[0] === 'report',
  },
  'whoever has heard of the failure gets its recovery': {
    paths: /^\/(emails|webhooks)\//,
    appliesTo: (given) => isCorrection(given) && given.report[1] === 'success',
  },
  'the problem of the first failure stays open until a success': {
    paths: /^\/(problems|why\/problem)\//,
    appliesTo: (given) => given.report[1] === 'failed' && !isOverturned(given),
  },
  'a result that was already announced gets no second message': {
    paths: /^\/(emails|webhooks)\//,
    appliesTo: isConfirmation,
  },
  'the child has run after a success that is overturned': { paths: /^\/child\//, appliesTo: isOverturned },
  'so the email says something else about it': {
    paths: /^\/emails\/0\/text$/,
    appliesTo: isOverturned,
    parts: /^child .*\n/m,
  },
};

/** Returns what users see, without the parts that may differ. */
function without(differences: readonly Difference[], seen: ReadonlyMap<string, unknown>): object {
  const rest = new Map(seen);
  for (const { paths, parts } of differences)
    for (const [path, value] of rest) {
      if (!paths.test(path)) continue;
      if (parts === undefined) rest.delete(path);
      else rest.set(path, String(value).replace(parts, ''));
    }
  return Object.fromEntries(rest);
}

const states = Object.keys(transitions) as readonly AttemptState['type'][];
const titleOf = (all: readonly Report[]): string => all.map((one) => one.join(' ')).join(', ') || 'its start';

/** The first word of whoever did the work counts. This doesn't use `transitions`, so that a mistake there is noticed. */
function counts({ type, report: [kind] }: Case): boolean {
  if (type === 'lost') return kind === 'result' || kind === 'report';
  if (type === 'ended') return kind === 'report';
  return type === 'running' || (type === 'awaited' && kind !== 'accepted');
}

describe.each(states)('an attempt in the state %s', (type) => {
  const all = Object.values(reports).flat();
  const cases = pasts[type].flatMap((past) => all.map((report): Case => ({ type, past, report })));

  for (const given of cases) {
    const { past, report } = given;
    const effect = counts(given) ? 'looks like a punctual one' : 'changes nothing';

    it(`after ${titleOf(past)}: ${titleOf([report])} ${effect}`, async () => {
      const { before, seen } = await playOnce(past, [report]);
      const unchanged = await playOnce(past, []);
      expect(before).toBe(type);
      if (!counts(given)) return expect(without([], seen)).toEqual(without([], unchanged.seen));
      const punctual = await playOnce([], [report]);
      const isLate = type === 'lost' || type === 'ended';
      const allowed = Object.values(declared).filter(({ appliesTo }) => isLate && appliesTo(given));
      expect(without([], seen)).not.toEqual(without([], unchanged.seen));
      expect(without(allowed, seen)).toEqual(without(allowed, punctual.seen));
    });
  }
});

it.for([...reports.result, ...reports.report])(
  'a punctual %s %s is in the API and in both messages',
  async (report) => {
    const { seen } = await playOnce([], [report]);
    for (const path of ['/attempt/success', '/webhooks/0/success'])
      expect(seen.get(path)).toBe(report[1] === 'success');
    for (const path of ['/attempt/output', '/webhooks/0/output', '/emails/0/text'])
      expect(seen.get(path)).toContain(LAST_WORD);
  },
);
