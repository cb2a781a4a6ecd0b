import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, describe, expect, it } from 'vitest';
import { fewThreads, type NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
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
];

describe.each(launchers)('on a server from $names', needs('bash', 'perl'), ({ flags }) => {
  const shared = new SharedNode({ flags: [fewThreads, ...flags] });

  it.each(rows.map((row, at) => ({ ...row, at })))(
    '$title',
    { timeout: 120_000 },
    async ({ intent, expected, except, observe = resultOfRun, at }) => {
      const [found, wanted]: [Record<string, unknown>, Record<string, unknown>] = [{}, {}];
      for (const [way, save] of Object.entries(ways)) {
        const saved = await save(intent, `${way}-${at}`, shared.process);
        if (saved === 'impossible') continue;
        wanted[way] = except?.[way as WayName] ?? expected;
        const isExpectedRefusal = 'refusal' in saved && wanted[way] === 'refused';
        found[way] =
          'name' in saved ? await observe(shared.process, saved.name) : isExpectedRefusal ? 'refused' : saved.refusal;
      }
      expect(found).toEqual(wanted);
    },
  );
});
