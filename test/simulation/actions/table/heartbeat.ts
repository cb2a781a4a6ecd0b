import { type Start, startOf } from '../harness/starts.ts';
import { type Kind, type Stage, URL_SECRET } from './stage.ts';
import { times } from './terms.ts';

/** A host's clock is never exact, so its job begins this long after the due time. */
const DELAY_MS = 200;

async function successesOf({ cluster, job }: Stage): Promise<number> {
  const { text } = await cluster.request('GET', `/v1/jobs/${job}`);
  return Number(/"success_count":(\d+)/.exec(text)?.[1] ?? 0);
}

/** Plays a run on another host. It only counts as a success if Carillon has recorded one. */
function runElsewhere(stage: Stage, dueMs: number, [fromMs, toMs]: readonly [number, number], exitCode = 0): void {
  const { cluster } = stage;
  const id = `${URL_SECRET.slice(0, -6)}${String(dueMs).padStart(6, '0')}`;
  const ping = (signal: string | number) => cluster.request('POST', `/ping/${URL_SECRET}/${signal}?rid=${id}`);
  const request = { executionId: id, jobName: 'work', scheduledAtMs: 0, attempt: 1, config: {}, outputLimitBytes: 0 };
  const start: Start = { ...startOf(request, '', fromMs), scheduledMs: dueMs };
  stage.at(fromMs, async () => {
    cluster.starts.push(start);
    await ping('start');
  });
  stage.at(toMs, async () => {
    const before = await successesOf(stage);
    await ping(exitCode);
    start.end = (await successesOf(stage)) > before ? 'success' : 'failure';
  });
}

export const heartbeat: Kind = {
  keys: { heartbeat: { grace: '15s', timeout: '20s' } },
  agents: 0,
  runsElsewhere: true,
  prepare: async (stage) => {
    const { cluster, phase, dueMs, nextMs } = stage;
    await cluster.ask('POST', '/v1/jobs/work/url', { uuid: URL_SECRET });
    const fromMs = phase === 'waiting' ? times.releaseMs : dueMs + DELAY_MS;
    const toMs = phase === 'running' ? times.releaseMs : fromMs + DELAY_MS;
    runElsewhere(stage, dueMs, [fromMs, toMs], phase === 'not done' ? 1 : 0);
    runElsewhere(stage, nextMs, [nextMs + DELAY_MS, nextMs + 2 * DELAY_MS]);
  },
};
