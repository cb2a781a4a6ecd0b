import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { launchers } from './support/intents/launchers.ts';
import { type Intent, runCli, type WayName, ways } from './support/intents/ways.ts';
import { SharedNode } from './support/shared-node.ts';

/* The same intent, saved in each way on a server from each launcher, gives a job that behaves the same. */

const application = createServer((request, response) => {
  const redirects: Readonly<Record<string, readonly [status: number, location: string]>> = {
    '/private': [302, '/login'],
    '/folder': [301, '/folder/'],
    '/form': [302, '/form/'],
  };
  const [status, location = ''] = redirects[request.url ?? ''] ?? [request.url === '/broken' ? 500 : 200];
  response.writeHead(status, { location }).end(`${request.method} ${request.url}\n`);
});
await new Promise<void>((listening) => application.listen(0, '127.0.0.1', listening));
afterAll(() => void application.close());
const app = `http://127.0.0.1:${(application.address() as AddressInfo).port}`;

/** Runs the job. Returns how the run has ended, with its output if it has succeeded. */
async function resultOfRun(node: NodeProcess, name: string): Promise<string> {
  const { exitCode, out } = await runCli(node, ['run', name]);
  return exitCode === 0 ? `succeeded: ${out.trim()}` : `exit code ${exitCode}`;
}

/** Runs the job. Returns the number of its nodes. */
async function nodesOfRun(node: NodeProcess, name: string): Promise<number> {
  const dkron = new DkronClient(node);
  await dkron.run(name, '?wait');
  return new Set((await dkron.executions(name)).map((attempt) => attempt.node_name)).size;
}

/** Returns the next due times of the job in UTC. */
const dueTimes =
  (count: number) =>
  async (node: NodeProcess, name: string): Promise<readonly string[]> => {
    const { out } = await runCli(node, ['jobs', 'next', name, '--json']);
    return (out.match(/\d{4}-\d\d-\d\dT[\d:]+(?:Z|[+-][\d:]+)/g) ?? [])
      .slice(0, count)
      .map((at) => new Date(at).toISOString().slice(0, 16));
  };

const failed = 'exit code 5';

interface Row {
  readonly title: string;
  readonly intent: Intent;
  /** What `observe` returns, or `refused`. */
  readonly expected: unknown;
  /** The ways with another result. Each needs a reason that the manual gives. */
  readonly except?: Partial<Record<WayName, unknown>>;
  /** Looks at the saved job. By default, it is run. */
  readonly observe?: (node: NodeProcess, name: string) => Promise<unknown>;
}

/** Imported commands were written for plain `sh`, and keep it. */
const inPlainShell = (result: string) => ({ crontab: result, cronicle: result, rundeck: result });

const nightlyInBerlin = { schedule: '0 30 2 * * *', timezone: 'Europe/Berlin' };

const rows: readonly Row[] = [
  { title: 'a command succeeds', intent: { command: 'echo hello' }, expected: 'succeeded: hello' },
  { title: 'a command fails', intent: { command: 'ls /missing' }, expected: failed },
  { title: 'a dump fails in a pipe', intent: { command: 'ls /missing | gzip > /dev/null' }, expected: failed },
  {
    title: 'a copy fails before the original is removed',
    intent: { command: 'cp /missing/a /missing/b 2> /dev/null; echo removed' },
    expected: failed,
    except: inPlainShell('succeeded: removed'),
  },
  {
    title: 'a #! line stops at errors',
    intent: { command: '#!/bin/bash -e\n[[ -d /missing ]]\necho on' },
    expected: failed,
  },
  {
    title: 'a #! line selects a language',
    intent: { command: '#!/usr/bin/env perl\nprint 6 * 7' },
    expected: 'succeeded: 42',
  },
  {
    title: 'a variable has commas',
    intent: { command: 'printenv HOSTS', env: { HOSTS: 'a,b,c' } },
    expected: 'succeeded: a,b,c',
  },
  {
    title: 'a command has a variable',
    intent: { command: 'echo $WHO', env: { WHO: 'Ann' } },
    expected: 'succeeded: Ann',
    // Without an operator, `$` and `*` keep their meaning in Dkron's spelling, with a warning.
    except: { long: 'succeeded: $WHO' },
  },
  {
    title: 'a URL has an unquoted &',
    intent: { command: 'true http://shop/run?a=1&dry=1 && echo next' },
    expected: 'refused',
    except: inPlainShell('succeeded: next'),
  },
  {
    title: 'a condition stops reading a file',
    intent: { command: 'if cat /etc/passwd | grep -q root; then echo found; fi' },
    expected: 'refused',
    except: inPlainShell('succeeded: found'),
  },
  { title: 'a call succeeds', intent: { url: `${app}/work` }, expected: 'succeeded: GET /work' },
  { title: 'a call gets 500', intent: { url: `${app}/broken` }, expected: failed },
  { title: 'a call is sent to a login page', intent: { url: `${app}/private` }, expected: failed },
  { title: 'a call gets a final slash', intent: { url: `${app}/folder` }, expected: 'succeeded: GET /folder/' },
  { title: 'a POST would become a GET', intent: { url: `${app}/form`, method: 'POST', body: 'a=1' }, expected: failed },
  {
    title: 'delays are set without retries',
    intent: { command: 'true', keys: { retry: { interval: '1m' } } },
    expected: 'refused',
  },
  {
    title: 'runs are kept for 90 days',
    intent: { command: 'true', keys: { retention: { age: '2160h' } } },
    observe: async (node, name) => JSON.parse((await runCli(node, ['jobs', 'get', name, '--json'])).out).retention,
    expected: { count: 10_000, age: '2160h' },
  },
  {
    title: 'a job is due daily in Tokyo',
    intent: {
      command: 'true',
      keys: { schedule: '@daily', timezone: 'Asia/Tokyo', starts_at: '2030-05-06T00:00:00Z' },
    },
    observe: dueTimes(1),
    expected: ['2030-05-06T15:00'],
  },
  {
    title: 'a clock change skips the time of a job',
    intent: { command: 'true', keys: { ...nightlyInBerlin, starts_at: '2030-03-30T12:00:00Z' } },
    observe: dueTimes(2),
    expected: ['2030-03-31T01:00', '2030-04-01T00:30'],
  },
  {
    title: 'a clock change repeats the time of a job',
    intent: { command: 'true', keys: { ...nightlyInBerlin, starts_at: '2030-10-26T12:00:00Z' } },
    observe: dueTimes(2),
    expected: ['2030-10-27T00:30', '2030-10-28T01:30'],
  },
  {
    title: 'the last working day is combined with weekdays',
    intent: { command: 'true', keys: { schedule: '0 0 9 LB * MON-FRI' } },
    expected: 'refused',
  },
];

/** Saves the intent in each way, and compares what the jobs do. */
async function compareWays(node: NodeProcess, { intent, expected, except, observe = resultOfRun }: Row, at: number) {
  const found: Record<string, unknown> = {};
  const wanted: Record<string, unknown> = {};
  for (const [way, save] of Object.entries(ways)) {
    const saved = await save(intent, `${way}-${at}`, node);
    if (saved === 'impossible') continue;
    wanted[way] = except?.[way as WayName] ?? expected;
    if ('name' in saved) found[way] = await observe(node, saved.name);
    else found[way] = wanted[way] === 'refused' ? 'refused' : saved.refusal;
  }
  expect(found).toEqual(wanted);
}

const numbered = (all: readonly Row[]) => all.map((row, at) => ({ ...row, at }));

describe.each(launchers)('on a server from $names', needs('bash', 'perl'), ({ flags }) => {
  const shared = new SharedNode({ flags: [fewThreads, ...flags] });

  it.each(numbered(rows))('$title', { timeout: 120_000 }, (row) => compareWays(shared.process, row, row.at));
});

describe.each(launchers)(
  'on a server from $names, with an agent and an on-call service',
  needs('bash'),
  ({ flags }) => {
    const pager = new MessageReceivers();
    let nodes: readonly NodeProcess[] = [];
    const server = (): NodeProcess => nodes[0] ?? expect.fail('there is no server');

    beforeAll(async () => {
      await pager.start();
      const ownOptions = (name: string) => ({ flags: name === 's1' ? flags : [] });
      nodes = await NodeProcess.startCluster({
        servers: 1,
        agents: 1,
        flags: [fewThreads, '--tag=fleet=db'],
        ownOptions,
      });
      await runCli(server(), ['alerts', 'default', '--add', `webhook:${pager.url}/pager`]);
      await new DkronClient(server()).create({ name: 'probe', executor_config: { command: 'true' } });
      await waitUntil(async () => (await nodesOfRun(server(), 'probe')) === 2, { what: 'the agent runs jobs' });
    }, 240_000);
    afterAll(() => Promise.all([pager.close(), ...nodes.map((node) => node.dispose())]));

    async function firstEvent(node: NodeProcess, name: string): Promise<string> {
      await runCli(node, ['run', name]);
      return JSON.parse((await pager.request('/pager', ({ body }) => JSON.parse(body).job === name)).body).event;
    }

    const pages = (title: string, keys?: Intent['keys']): Row => ({
      title,
      intent: { command: 'false', ...(keys && { keys }) },
      observe: firstEvent,
      expected: 'failure',
    });
    const places = (title: string, tags: Readonly<Record<string, string>>, expected: unknown): Row => ({
      title,
      intent: { command: 'true', keys: { tags } },
      observe: nodesOfRun,
      expected,
    });

    it.each(
      numbered([
        // In Dkron's spelling, such a job runs on all nodes.
        {
          title: 'a job names no node',
          intent: { command: 'true' },
          observe: nodesOfRun,
          expected: 1,
          except: { long: 2 },
        },
        places('a tag selects all nodes that have it', { fleet: 'db' }, 2),
        places('a tag selects one of them', { fleet: 'db:1' }, 1),
        places('a node is excluded', { fleet: 'db', node: 'except a1' }, 1),
        places('nodes are excluded with a comma', { node: 'except a1, s1' }, 'refused'),
        pages('a job without recipients fails'),
        pages('a job with an owner fails', { owner_email: 'ann@example.com' }),
        pages('a job that asks for its successes fails', { notify: { on: ['success'] } }),
      ]),
    )('$title', { timeout: 120_000 }, (row) => compareWays(server(), row, row.at));
  },
);
