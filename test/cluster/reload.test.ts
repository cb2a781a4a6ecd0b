import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess, withNode } from '../support/processes/node-process.ts';
import { onlyInFull } from '../support/sample.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { waitUntil } from '../support/wait-until.ts';
import { ThreadFaults } from './support/thread-faults.ts';

async function zoneOf(node: NodeProcess): Promise<string | undefined> {
  const { text } = await node.request({ method: 'GET', path: '/v1/members' });
  const [member] = JSON.parse(text) as { Tags: Record<string, string> }[];
  return member?.Tags.zone;
}

it('reloaded tags survive a restart of the thread that stores them', { timeout: 120_000 }, async () => {
  const threadFaults = new ThreadFaults();
  const hasZone = (node: NodeProcess, zone: string): Promise<boolean> =>
    waitUntil(async () => (await zoneOf(node)) === zone, { what: `the zone is ${zone}`, seen: () => node.log });
  try {
    await withNode(threadFaults.nodeOptions(), async (node) => {
      expect(await zoneOf(node)).toBeUndefined();
      const folder = path.join(node.dataDir, 'config');
      mkdirSync(folder);
      writeFileSync(path.join(folder, 'carillon.yml'), 'tags: { zone: b }\n');
      process.kill(node.pid, 'SIGHUP');
      await hasZone(node, 'b');
      expect(await threadFaults.strike(node, ['membership'], 'throw')).toBe('restarted');
      await hasZone(node, 'b');
    });
  } finally {
    threadFaults.close();
  }
});

it('a mail server and the public URL only need a reload', { timeout: 120_000, ...onlyInFull }, async () => {
  const receivers = new MessageReceivers();
  await receivers.start();
  try {
    await withNode({ flags: [fewThreads] }, async (node) => {
      const folder = path.join(node.dataDir, 'config');
      mkdirSync(folder);
      const settings = `mail-host: 127.0.0.1\nmail-port: ${receivers.mailPort}\npublic-url: https://jobs.example.com/\n`;
      writeFileSync(path.join(folder, 'carillon.yaml'), settings);
      process.kill(node.pid, 'SIGHUP');
      await waitUntil(() => node.log.includes('configuration reloaded'), { what: 'the node has reloaded' });
      await node.request({ method: 'POST', path: '/v1/notifications/test', body: '{"to":"ann@example.com"}' });
      expect(await receivers.mail('ann@example.com')).toContain('https://jobs.example.com/ui/');
      const post = (path: string, body: object) => node.request({ method: 'POST', path, body: JSON.stringify(body) });
      const token = await post('/v1/registration-tokens', { name: 'web1' });
      expect(JSON.parse(token.text).urls).toEqual(['https://jobs.example.com']);
      await post('/v1/jobs', { name: 'beat', schedule: '@daily', heartbeat: { grace: '1h' } });
      const url = await post('/v1/jobs/beat/url', {});
      expect(url.text).toContain('https://jobs.example.com/ping/');
      const command = { executor: 'shell', executor_config: { command: 'false' } };
      const processors = { email: { emails: 'bob@example.com' } };
      await post('/v1/jobs', { name: 'mailed', schedule: '@manually', ...command, processors });
      await post('/v1/jobs/mailed/run', {});
      expect(await receivers.mail('bob@example.com')).toContain('https://jobs.example.com/ui/jobs/mailed');
      expect(node.log).not.toContain('after a restart');
    });
  } finally {
    await receivers.close();
  }
});

it('a server that has lost its inbound address names this setting', { timeout: 120_000, ...onlyInFull }, async () => {
  await withNode({ flags: [fewThreads] }, async (server) => {
    const file = path.join(server.dataDir, 'config', 'carillon.yaml');
    mkdirSync(path.dirname(file));
    const restartWith = async (settings: string): Promise<void> => {
      writeFileSync(file, settings);
      await server.stop();
      await server.boot();
    };
    await restartWith(`inbound-addr: "127.0.0.1:${await freePorts(1)}"\n`);
    const created = await server.request({ method: 'POST', path: '/v1/registration-tokens', body: '{"name":"web1"}' });
    const flags = [fewThreads, ...JSON.parse(created.text).command.split(' ').slice(2)];
    const agent = await NodeProcess.start({ name: 'web1', isAgent: true, flags });
    const members = async (): Promise<string> => (await server.request({ method: 'GET', path: '/v1/members' })).text;
    await waitUntil(async () => (await members()).includes('web1'), { what: 'the agent has registered' });
    await agent.kill();
    await agent.dispose();
    const warning = /OUTBOUND AGENTS CANNOT CONNECT.* add inbound-addr/;
    expect(server.log).not.toMatch(warning);
    await restartWith('{}');
    await waitUntil(() => warning.test(server.log), { what: 'the server warns', seen: () => server.log });
  });
});
