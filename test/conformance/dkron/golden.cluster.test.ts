import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { DkronClient } from '../../cluster/support/dkron-client.ts';
import { SharedNode } from '../../cluster/support/shared-node.ts';
import { fewThreads } from '../../support/processes/node-process.ts';
import { TemporaryFolder } from '../../support/temporary-folder.ts';
import { compare, describeDifferences } from './compare.ts';
import { divergencesOf, expectedAnswer } from './divergences.ts';
import { sendOverHttp } from './http-transport.ts';
import { play } from './play.ts';
import { loadRecordings } from './recording.ts';

const outputs = new TemporaryFolder();
const recordings = loadRecordings(outputs.path);
const divergences = divergencesOf(recordings);

describe('responses recorded from Dkron, replayed on a node without jobs', () => {
  const node = new SharedNode({ name: 'n0', flags: [fewThreads] });

  afterEach(() => new DkronClient(node).deleteAll());
  afterAll(() => outputs.remove());

  it.each(recordings)('$part', { timeout: 240_000 }, async (recording) => {
    const { url, httpPort } = node.process;
    const failures: string[] = [];
    await play(recording, {
      url,
      send: (request) => sendOverHttp(httpPort, request),
      expected: (step) => expectedAnswer(step, divergences),
      report: (step, actual) => {
        const differences = compare(expectedAnswer(step, divergences), actual);
        if (differences.length === 0) return;
        const isListed = divergences.some((divergence) => divergence.id === step.id);
        const asDkron = isListed && compare(step, actual).length === 0;
        const remark = asDkron ? ' (a listed divergence that no longer differs)' : '';
        failures.push(`${step.id} ${step.method} ${step.path}${remark}\n${describeDifferences(differences)}`);
      },
    });
    expect(failures.join('\n'), `${failures.length} responses differ`).toBe('');
  });
});
