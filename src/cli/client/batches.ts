import { jobLimits } from '../../state/jobs/limits.ts';
import { CliError } from '../program/types.ts';
import {
  type ApiAnswer,
  type ApiClient,
  type ApiRequest,
  answerTimeoutMs,
  ConnectionFailedError,
} from './api-client.ts';
import { eachAtOnce } from './each-at-once.ts';

const limits = {
  /** A batch would save so few round trips that plain requests are better: proxies and logs show what they change. */
  groupsWithoutBatch: 5,
  /** The next group may be as large again, and the request still passes the usual limit of proxies, 1 MiB. */
  batchCharacters: 400_000,
} as const;

/** A request that saves a job, deletes it, or undoes one of its changes. */
export interface JobRequest extends ApiRequest<'POST' | 'DELETE'> {
  readonly body?: string;
}

export type Outcome = Pick<ApiAnswer, 'status' | 'text' | 'error'>;

interface Steps<Item> {
  /** Null if the item is left out. It is called again for the remaining items whenever a request has failed. */
  readonly requestOf: (item: Item) => JobRequest | null;
  readonly answered: (item: Item, outcome: Outcome) => void;
}

type Group<Item> = readonly (readonly [item: Item, request: JobRequest])[];

/** Sends a request for each item. Those of a wave are sent when all requests of the earlier waves have ended. */
export async function sendInWaves<Item>(
  client: ApiClient,
  waves: readonly (readonly Item[])[],
  { requestOf, answered }: Steps<Item>,
): Promise<void> {
  const withRequests = (items: readonly Item[]): Group<Item> =>
    items.flatMap((item) => {
      const request = requestOf(item);
      return request === null ? [] : [[item, request] as const];
    });
  const sendEach = (group: Group<Item>): Promise<void> =>
    eachAtOnce(group, async ([item, request]) => answered(item, await client.send(request)));
  let left = waves.flatMap(inGroups);
  let usesBatches = left.length > limits.groupsWithoutBatch;
  while (usesBatches && left.length > 0) {
    const batch = takeBatch(left, withRequests);
    const sent = batch.filter(({ length }) => length > 0);
    let handled = 0;
    for await (const outcomes of outcomesOf(client, sent)) {
      const group = sent[handled] ?? [];
      handled += 1;
      const ended = group.map(([item], at) => ({ item, status: 500, text: '', error: '', ...outcomes[at] }));
      // Successes come first, so that they are counted even if a failure ends the command.
      for (const one of ended.sort((a, b) => a.status - b.status)) if (one.may_repeat !== true) answered(one.item, one);
      await sendEach(group.filter((_, at) => outcomes[at]?.may_repeat));
    }
    const firstUnhandled = sent[handled];
    left = left.slice(firstUnhandled === undefined ? batch.length : batch.indexOf(firstUnhandled));
    usesBatches = handled > 0 || sent.length === 0;
  }
  for (const items of left) await sendEach(withRequests(items));
}

function inGroups<Item>(wave: readonly Item[]): readonly (readonly Item[])[] {
  const size = jobLimits.requestsPerGroup;
  return Array.from({ length: Math.ceil(wave.length / size) }, (_, at) => wave.slice(at * size, (at + 1) * size));
}

function takeBatch<Item>(
  groups: readonly (readonly Item[])[],
  withRequests: (items: readonly Item[]) => Group<Item>,
): readonly Group<Item>[] {
  const batch: Group<Item>[] = [];
  let characters = 0;
  for (const items of groups) {
    const group = withRequests(items);
    batch.push(group);
    characters += JSON.stringify(groupJson(group)).length;
    if (characters > limits.batchCharacters) break;
  }
  return batch;
}

const groupJson = (group: Group<unknown>): readonly object[] =>
  group.map(([, { method, path, body }]) => ({ method, path: `/${path}`, body }));

type SentOutcome = Pick<Outcome, 'status'> & Partial<Outcome> & { readonly may_repeat?: boolean };

/**
 * Yields the outcomes of each group that the server has begun. Yields nothing if the batch is refused as a whole, for
 * example because it is too large or the server has an earlier release. Plain requests then succeed, or say why not.
 */
async function* outcomesOf(
  client: ApiClient,
  groups: readonly Group<unknown>[],
): AsyncGenerator<readonly SentOutcome[]> {
  const body = JSON.stringify({ groups: groups.map(groupJson) });
  const request = {
    method: 'POST',
    path: 'v1/job-batches',
    body,
    about: 'the jobs',
    timeoutMs: answerTimeoutMs,
  } as const;
  const decoder = new TextDecoder();
  let rest = '';
  try {
    for await (const piece of client.follow(request, new AbortController().signal)) {
      const lines = (rest + decoder.decode(piece, { stream: true })).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) yield JSON.parse(line);
    }
  } catch (error) {
    if (!(error instanceof CliError) || error instanceof ConnectionFailedError) throw error;
  }
}
