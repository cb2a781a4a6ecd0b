import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs, needsFeature } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { PrivateNetwork } from './support/fleet/private-network.ts';
import { call, createToken, resultsOf, startJob, startOutbound } from './support/outbound.ts';

const made = await PrivateNetwork.make(['shop']);
afterAll(async () => {
  if (typeof made !== 'string') await made.release();
});

/** 1 Mbit/s needs 40 s for this, which is longer than a lease. */
const LONGER_THAN_A_LEASE_BYTES = 5_000_000;
const MEGABYTE = 1_000_000;

it('behind 1 Mbit/s, a job with a lease finishes while another one prints 0.5 MB/s', {
  ...needsFeature('network namespaces', typeof made !== 'string'),
  ...needs('tc'),
  timeout: 240_000,
}, async () => {
  const network = made as PrivateNetwork;
  const place = network.place('shop');
  const tc = (line: string): string => {
    const [program = '', ...args] = [...(place.startedBy ?? []), 'tc', ...line.split(' ')];
    return execFileSync(program, args, { encoding: 'utf8' });
  };
  tc('qdisc add dev eth0 root tbf rate 1mbit burst 16kb latency 400ms');
  const sentBytes = (): number => Number(/Sent (\d+) bytes/.exec(tc('-s qdisc show dev eth0'))?.[1]);
  const address = `${network.ownAddress}:${await freePorts(1)}`;
  const server = await NodeProcess.start({ flags: [fewThreads, `--inbound-addr=${address}`] });
  onTestFinished(() => server.dispose());
  const agent = await startOutbound('shop', `http://${address}`, await createToken(server, { name: 'shop' }), place);
  onTestFinished(() => agent.dispose());
  const file = (name: string): string => path.join(network.folder, name);
  const until = (what: string, check: () => boolean) => waitUntil(check, { what, deadlineMs: 90_000, intervalMs: 250 });

  const untilEnd = (body: string): string =>
    `n=0; until [ -e ${file('end')} ]; do n=$((n + 1)); ${body}; sleep 0.1; done`;
  const leased = await startJob(server, 'shop', `${untilEnd(':')}; echo finished`, { concurrency: 'forbid' });
  const print = `yes 123456789 | head -c 50000; [ $n != 100 ] || touch ${file('printed')}`;
  const chatty = await startJob(server, 'shop', untilEnd(print));
  await until('5 MB are printed', () => existsSync(file('printed')));
  expect(sentBytes(), 'nobody follows the output').toBeLessThan(MEGABYTE / 2);

  const [{ id }] = await call<[{ id: string }]>(server, 'GET', `/v1/jobs/${chatty}/executions`);
  const following = fetch(`${server.url}/v1/jobs/${chatty}/executions/${id}/output?follow`).then((answer) =>
    answer.text(),
  );
  await until('the followed output has filled the line', () => sentBytes() > LONGER_THAN_A_LEASE_BYTES);
  expect(await resultsOf(server, await startJob(server, 'shop', 'echo quick'))).toEqual([[true, 'quick\n']]);
  writeFileSync(file('end'), '');
  expect(await resultsOf(server, leased)).toEqual([[true, 'finished\n']]);
  expect(await resultsOf(server, chatty)).toEqual([[true, '123456789\n'.repeat(25_600)]]);
  expect(await following).toContain('bytes were skipped');
  expect(agent.log).not.toContain('the connection to the server was lost');
});
