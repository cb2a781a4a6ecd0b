import { visible } from '../../encoding/visible-text.ts';
import {
  describeAwayNodes,
  describeClosedHours,
  describeObstacles,
  describeOverlap,
  describeQueuedStart,
  hasObstacles,
  type Obstacles,
  obstaclesOf,
} from '../../state/runs/explanations/run-obstacles.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiClient, objectIn } from '../client/api-client.ts';
import { answersYes } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { jobPath } from './attempt-requests.ts';

/* Decides what happens to a manual run that can't start now, or shouldn't: `--queue`, `--anyway`, or a question. */

export interface Permission {
  readonly queue?: true;
  readonly anyway?: true;
}

export interface PermissionOptions extends Permission {
  readonly at?: string;
  readonly failedNodes?: true;
  readonly chain?: true;
  /** Undefined for all nodes of the job. */
  readonly nodes?: readonly string[] | undefined;
  readonly yes?: true;
}

type Job = Answer<'GET /v1/jobs/{job}'>;

export const queueHelp = 'Wait if the job is outside its hours, its node is away, or a rerun of its chain is at work';
export const anywayHelp =
  'Start even if the job is disabled or outside its hours and, without --queue, beside a run that it must not overlap';

/** Returns the keys for the body of the request. */
export const permissionOf = ({ queue, anyway }: Permission): Permission => ({
  ...(queue && { queue }),
  ...(anyway && { anyway }),
});

export function checkPermission({ queue, anyway, at, failedNodes }: PermissionOptions): void {
  if (at !== undefined && (queue || anyway))
    throw new CliError(
      `${queue ? '--queue' : '--anyway'} can't be combined with --at: a planned run waits for the hours`,
    );
  if (queue && failedNodes)
    throw new CliError("--queue can't be combined with --failed-nodes, which waits for the hours");
}

/** The server sends these times in the time zone of the job. */
const asSent = (time: string): string => time;

const noObstacles: Obstacles = { opensAt: undefined, overlaps: [], awayNodes: [] };

async function readObstacles(client: ApiClient, job: Job, { at, nodes, anyway }: PermissionOptions) {
  const request = { method: 'GET', path: jobPath(job.name, '/obstacles'), about: `job ${visible(job.name)}` } as const;
  const answer = at === undefined ? await client.send(request) : null;
  if (answer?.status !== 200) return { obstacles: noObstacles, canQueue: false, areNodesReady: false };
  const found = objectIn(answer);
  const obstacles = obstaclesOf(found, job.per_node === true, nodes);
  return {
    obstacles: anyway ? { ...obstacles, opensAt: undefined } : obstacles,
    canQueue: found.can_queue,
    areNodesReady: found.all_nodes_ready && nodes === undefined,
  };
}

/** A terminal asks, and scripts only get warnings. `isDoubtful`: an earlier warning also needs a confirmation. */
export async function choosePermission(
  client: ApiClient,
  job: Job,
  options: PermissionOptions & { readonly isDoubtful: boolean },
  host: CliHost,
): Promise<Permission> {
  const { queue, anyway, failedNodes, chain, yes, isDoubtful } = options;
  const say = (text: string): void => host.output.error(`${visible(text)}\n`);
  const { obstacles, canQueue, areNodesReady } = await readObstacles(client, job, options);
  const ask = yes ? null : host.terminal.ask;
  const mayQueue = canQueue && !(queue || anyway || failedNodes);
  if (mayQueue && ask !== null && hasObstacles(obstacles)) {
    for (const text of describeObstacles(obstacles, asSent)) say(`Warning: ${text}`);
    return await askToQueue(obstacles, ask);
  }
  const overlap = describeOverlap(obstacles, asSent);
  const [away, closed] = [describeAwayNodes(obstacles), describeClosedHours(obstacles, asSent)];
  const awaitsTurn = overlap !== null && !queue && (failedNodes === true || !anyway);
  if (awaitsTurn) say(`The run waits, because ${overlap}`);
  if (away !== null && mayQueue) say(`Warning: ${away}. To wait until a node is back, use --queue`);
  if (closed !== null && failedNodes) say(`The run waits, because ${closed}. With --anyway, it wouldn't wait`);
  if (queue) for (const text of describeWaits(job, obstacles)) say(text);
  if (ask !== null && isDoubtful && !(await answersYes('Run it anyway?', host))) throw notRun();
  // A queued run also waits for missing nodes, which `--chain` alone doesn't ask for.
  const cycleTakesTurn = chain === true && Boolean(job.dependent_jobs?.length) && areNodesReady;
  // After an overlap, the server would let the run wait in any case, but the command then also says that it is queued.
  return (awaitsTurn || cycleTakesTurn) && mayQueue && closed === null && away === null
    ? { queue: true }
    : permissionOf(options);
}

/** With `per_node`, the response to the request names the nodes that are away. */
const describeWaits = (job: Job, obstacles: Obstacles): readonly string[] =>
  describeObstacles(job.per_node ? { ...obstacles, awayNodes: [] } : obstacles, asSent).map(
    (text) => `The run waits, because ${text}`,
  );

const notRun = (): CliError => new CliError('the job was not run', exitCodes.refused);

async function askToQueue(obstacles: Obstacles, ask: (question: string) => Promise<string>): Promise<Permission> {
  const canStart = obstacles.awayNodes.length === 0;
  const choices = canStart ? '[y/N, or a to run it now anyway]' : '[y/N]';
  const answer = (await ask(`Run it ${visible(describeQueuedStart(obstacles, asSent))}? ${choices} `)).trim();
  if (/^y(es)?$/i.test(answer)) return { queue: true };
  if (!canStart || !/^a(nyway)?$/i.test(answer)) throw notRun();
  return { anyway: true };
}
