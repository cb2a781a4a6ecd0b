import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { DkronClient } from './support/dkron-client.ts';
import { runEpisode } from './support/kills/episode.ts';
import { type Fault, ThreadFaults } from './support/thread-faults.ts';

type Strike = readonly [actors: readonly string[], fault: Fault];

/**
 * Faults for most of the actors. Those that hold files, processes or connections get faults after which they can't
 * clean up. Actors that fail at the same time are in different groups, because a group may only restart a few times per
 * minute. At most two actors loop at the same time, because more would leave no CPU time for the others.
 */
const usual: readonly Strike[] = [
  [['membership', 'notifier'], 'throw'],
  [['scheduler', 'processor', 'api'], 'exit'],
  [['state', 'executor'], 'memory'],
  [['api'], 'memory'],
  [['transport', 'log'], 'loop'],
  [['api'], 'loop'],
];

const pairs = [
  ['transport', 'log'],
  ['membership', 'notifier'],
  ['scheduler', 'processor'],
  ['state', 'statsd'],
  ['dispatcher', 'tracer'],
  ['executor'],
  ['api'],
] as const;

/** With `THREAD_DEATHS=all`, every fault is injected into every actor. */
const plans: readonly (readonly [title: string, strikes: readonly Strike[]])[] =
  process.env.THREAD_DEATHS === 'all'
    ? (['throw', 'exit', 'memory', 'loop'] as const).map((fault) => [fault, pairs.map((actors) => [actors, fault])])
    : [['one way or another', usual]];

const restarted = 'restarted';
const aborted = 'code null, signal SIGABRT';
/** If a thread runs out of memory or is terminated, Node.js 24 may abort the whole process. */
const mayAbort = Number(process.versions.node.split('.')[0]) >= 24;

function endingsOf([actors, fault]: Strike): readonly string[] {
  const isEndedByForce = fault === 'memory' || fault === 'loop';
  if (!isEndedByForce) return [restarted];
  if (!actors.includes('api')) return mayAbort ? [restarted, aborted] : [restarted];
  if (fault === 'loop') return ['execve' in process ? 'code 72, signal null' : 'code null, signal SIGKILL'];
  // If uWebSockets.js can't be loaded with Node.js 24, the `api` thread uses Node's own HTTP server, and can be
  // restarted separately.
  return mayAbort ? [restarted, aborted] : [aborted];
}

let threadFaults: ThreadFaults;
let receivers: MessageReceivers;
beforeEach(async () => {
  threadFaults = new ThreadFaults();
  receivers = new MessageReceivers();
  await receivers.start();
});
afterEach(async () => {
  threadFaults.close();
  await receivers.close();
});

describe('threads that crash or hang', needsProc, () => {
  const runManually = async (node: NodeProcess): Promise<void> => {
    const dkron = new DkronClient(node);
    await dkron.create({ name: 'by-hand', executor_config: { command: 'true' } });
    await dkron.run('by-hand', '?wait');
  };

  it.each(plans)(
    'under load (%s) are restarted, or the process ends with its exit code, and nothing acknowledged is lost',
    {
      timeout: 600_000,
    },
    async (_, strikes) => {
      const exhaustsMemory = strikes.some(([, fault]) => fault === 'memory');
      if (!exhaustsMemory) threadFaults.endHangsSoon();
      const flags = [`--statsd-addr=127.0.0.1:${receivers.statsdPort}`, `--otel-endpoint=${receivers.url}`];
      const options = {
        perSecond: 10,
        node: threadFaults.nodeOptions(flags, { fault: exhaustsMemory ? 'memory' : 'throw' }),
      };
      let struck = 0;
      let unanswered = 0;
      const strikeNext = async (node: NodeProcess): Promise<void> => {
        const next = strikes[struck++] ?? [[], 'throw'];
        const [actors, fault] = next;
        expect(endingsOf(next), `${actors} ${fault}`).toContain(await threadFaults.strike(node, actors, fault));
        if (!actors.includes('api')) return;
        if (node.running) await runManually(node);
        if (fault !== 'memory') return;
        // This only applies to threads that start from now on. So the node is restarted.
        threadFaults.endHangsSoon();
        if (node.running) await node.kill();
      };
      // On a busy machine, an episode may end before all faults were injected. The remaining ones are injected into
      // another node.
      while (struck < strikes.length) {
        const kills = strikes.length - struck;
        const { wrong, counts } = await runEpisode({ ...options, seed: 1 + struck, kills, strike: strikeNext });
        expect(wrong.slice(0, 20)).toEqual([]);
        expect(counts.starts).toBeGreaterThan(0);
        expect(counts['writes acknowledged']).toBeGreaterThan(0);
        unanswered += counts['writes without an answer'] ?? 0;
      }
      // Some requests were pending when the `api` thread died.
      expect(unanswered).toBeGreaterThan(0);
    },
  );

  it('the process is killed if the main thread hangs, even if most actors run on that thread', {
    timeout: 120_000,
  }, async () => {
    threadFaults.endHangsSoon();
    await withNode(threadFaults.nodeOptions(['--threads=grouped']), async (node) => {
      expect(await threadFaults.strike(node, ['main'], 'loop')).toBe('code null, signal SIGKILL');
      expect(node.log).toContain('the main thread no longer responds');
      await node.boot();
    });
  });
});
