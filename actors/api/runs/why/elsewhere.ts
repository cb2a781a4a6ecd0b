import type { WallMs } from '../../../../src/common/units.ts';
import { describeEnding } from '../../../../src/notifications/ending-texts.ts';
import { describeOffset } from '../../../../src/state/inbound/offset-text.ts';
import type { InboundRequest } from '../../../../src/state/inbound/requests.ts';
import type { AttemptRecord } from '../../../../src/state/runs/records.ts';
import { startOf } from '../attempt-texts.ts';
import type { Explanation, Fact, Situation, Verdict } from './situation.ts';

/* Explanations for runs that begin or end with a request from elsewhere. */

export const hadNoPing = ({ ending }: AttemptRecord): boolean => ending?.code === 'no_ping';

/** Returns the answer if a ping or a result is awaited, or hasn't arrived. */
export function verdictOnAwaited({ runs, pings, atMs, times }: Situation): Verdict | null {
  const last = runs.at(-1);
  const due = pings?.waiting.find(({ dueMs }) => dueMs === atMs);
  if (due !== undefined)
    return { outcome: 'waiting', answer: `Waiting for its ping until ${times.at(due.untilMs)}`, decidedBy: 'run' };
  if (last?.state.type === 'awaited') {
    const end = last.stop === null ? `. Its result is due by ${times.at(last.state.untilMs)}` : '';
    return { outcome: 'running', answer: `Running elsewhere since ${times.at(startOf(last))}${end}`, decidedBy: 'run' };
  }
  if (last?.ending === undefined || !hadNoPing(last)) return null;
  return { outcome: 'failed', answer: `Failed: ${describeEnding(last.ending)}`, decidedBy: 'run' };
}

export function pingFacts({ definition, pings, times }: Situation): readonly Fact[] {
  const heartbeat = definition?.job.heartbeat;
  if (heartbeat == null) return [];
  const { lastPingMs = 0, offsetMs = 0 } = pings ?? {};
  const last = lastPingMs === 0 ? 'No ping has arrived yet' : `The last ping arrived at ${times.at(lastPingMs)}`;
  return [
    `A ping is expected within ${heartbeat.grace} of the due time, and its end within ${heartbeat.timeout} of a start`,
    offsetMs === 0 ? last : `${last}; ${describeOffset(offsetMs)}`,
  ].map((text) => ({ kind: 'request', text, atMs: null }));
}

const outcomeTexts: Readonly<Record<InboundRequest['outcome'], string>> = {
  started: 'started a run',
  waiting: 'had to wait',
  not_done: 'got no run, and is listed as not done',
  duplicate: 'was a duplicate',
  ignored: 'was ignored',
  skipped: 'was skipped',
  refused: 'was refused',
};

const describeRequest = ({ outcome, reason, count }: InboundRequest): string =>
  `${outcomeTexts[outcome]}${count > 1 ? ` (${count} times)` : ''}${reason === '' ? '' : `: ${reason}`}`;

/** If a time is given, only the requests within this distance from it are mentioned. */
const NEAR_MS = 15 * 60_000;

/** Adds the latest requests to the URL of the job, which are sorted newest first. `askedMs`: null if no time was given. */
export function withRequests(
  explanation: Explanation,
  latest: readonly InboundRequest[],
  { definition, times, atMs: shownMs }: Situation,
  askedMs: WallMs | null,
): Explanation {
  const near = latest.filter(({ atMs }) => askedMs === null || Math.abs(atMs - askedMs) <= NEAR_MS);
  const noun = definition?.job.heartbeat == null ? 'webhook' : 'ping';
  const facts = near.toReversed().map((request): Fact => {
    const event = request.event === '' ? '' : ` (${request.event})`;
    return { kind: 'request', text: `A ${noun}${event} ${describeRequest(request)}`, atMs: request.atMs };
  });
  const [last] = near;
  const isNews =
    last !== undefined && last.outcome !== 'started' && (last.atMs > shownMs || explanation.outcome === 'not_due');
  const detail = isNews ? `The latest ${noun}, at ${times.at(last.atMs)}, ${describeRequest(last)}` : '';
  return { ...explanation, detail: explanation.detail || detail, facts: [...explanation.facts, ...facts] };
}
