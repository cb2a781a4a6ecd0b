import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { HttpClients, limits as httpClientLimits } from '../../../../src/http/client.ts';
import { FileWork, limits as fileWorkLimits } from '../../../../src/platform/file-work.ts';
import { systemTimers } from '../../../../src/platform/timers.ts';
import { newAuthority, serverPair } from '../../../support/cluster/certificates.ts';
import { HeldTimers } from '../../../support/fakes/held-timers.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

it('an HTTP client that is evicted from the cache stays open until its last user releases it', async () => {
  const clients = new HttpClients(new FileWork(systemTimers));
  const held = clients.lease({ timeout: '1000' }, new Map());
  for (let at = 0; at < httpClientLimits.httpClients; at += 1)
    clients.lease({ timeout: String(2_000 + at) }, new Map()).release();
  expect(clients.size).toBe(httpClientLimits.httpClients);
  expect(held.client.agent.closed).toBe(false);
  held.release();
  expect(held.client.agent.closed).toBe(true);
  await clients.close();
});

describe('the certificate files of an HTTP client', () => {
  const folder = new TemporaryFolder();
  afterAll(() => folder.remove());
  const authority = newAuthority();
  const [old, renewed] = [serverPair(authority, 'old'), serverPair(authority, 'renewed')];
  const config = {
    tlsCertificateFile: join(folder.path, 'client.pem'),
    tlsCertificateKeyFile: join(folder.path, 'client.key'),
  };
  const timers = new HeldTimers([fileWorkLimits.fileTaskTimeoutMs]);
  let nowMs: number;
  let clients: HttpClients;

  beforeEach(() => {
    nowMs = 0;
    clients = new HttpClients(new FileWork(timers), 20, () => nowMs);
    folder.write('client.pem', old.certificate);
    folder.write('client.key', old.key);
  });

  /** Leases a client in the same way as an HTTP job, and returns its connection pool. */
  async function agentAfter(seconds: number) {
    nowMs += seconds * 1_000;
    const files = clients.has(config) ? new Map() : await clients.readFiles(config);
    const { client, release, warnings } = clients.lease(config, files);
    release();
    return { agent: client.agent, warnings: warnings.length };
  }

  it('certificate files are read again after a minute, and the HTTP client is replaced if they have changed', async () => {
    const first = await agentAfter(0);
    expect(await agentAfter(61)).toEqual(first);
    folder.write('client.pem', renewed.certificate);
    expect((await agentAfter(59)).agent).toBe(first.agent);
    // The new key isn't written yet.
    expect(await agentAfter(2)).toEqual({ agent: first.agent, warnings: 0 });
    folder.write('client.key', renewed.key);
    const second = await agentAfter(61);
    expect(second.agent).not.toBe(first.agent);
    expect([first.agent.closed, second.agent.closed, clients.size]).toEqual([true, false, 1]);
    await clients.close();
  });

  it('certificate files are used as soon as they exist, even if they were missing at first', async () => {
    folder.delete('client.key');
    const first = await agentAfter(0);
    expect(first.warnings).toBe(1);
    folder.write('client.key', old.key);
    const second = await agentAfter(61);
    expect([second.agent === first.agent, second.warnings]).toEqual([false, 0]);
    await clients.close();
  });

  it('an HTTP client remains usable if the mount of its certificate files no longer responds', async () => {
    const first = await agentAfter(0);
    folder.write('client.pem', renewed.certificate);
    folder.write('client.key', renewed.key);
    const second = agentAfter(61);
    timers.fire(fileWorkLimits.fileTaskTimeoutMs);
    expect((await second).agent).toBe(first.agent);
    await clients.close();
  });
});
