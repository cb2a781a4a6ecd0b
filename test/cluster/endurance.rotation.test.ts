import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { median } from '../../bench/frame/statistics.ts';
import { NodeProcess } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { repository } from '../support/repository/source-tree.ts';
import { EnduranceCampaign, type EnduranceOptions, type Sample, starvedAt } from './support/load/endurance.ts';

/** A small version of the test, in which nothing levels off yet. `npm run campaign endurance` runs the full version. */
const small: EnduranceOptions = { launches: 400, jobs: 50, launchesPerSecond: 50, starvedSeconds: 0 };
const asked = process.env.ENDURANCE;
const options: EnduranceOptions = asked === undefined ? small : JSON.parse(asked);
const maxGrowth = 1.15;

const chart = parse(readFileSync(path.join(repository, 'src/packaging/kubernetes/chart/values.yaml'), 'utf8'));
const limitMB = (Number(/^(\d+)Gi$/.exec(chart.server.resources.limits.memory)?.[1]) * 2 ** 30) / 1e6;
/** The rest of the limit is for the kernel, and for the parts of the program and the stores that are in use. */
const privateShare = 0.75;

function describeSamples(samples: readonly Sample[]): string {
  const memory = samples.map(({ memoryMB }) => Math.round(memoryMB));
  const disk = Math.round(Math.max(...samples.map(({ diskMB }) => diskMB)));
  return `memory p50 ${median(memory)} MB, maximum ${Math.max(...memory)} MB; disk ${disk} MB; ${samples.length} samples`;
}

/** The notifier logs each failed run, which would hide everything else. */
function describeLog({ name, log }: NodeProcess): string {
  const lines = log.split('\n').filter((line) => !line.includes('"actor":"notifier","job"'));
  return `--- log of node ${name}\n${lines.slice(-100).join('\n')}`;
}

const startServers = (): Promise<NodeProcess[]> =>
  NodeProcess.startCluster({
    servers: 3,
    flags: ['--untagged-jobs=one', '--log-level=warn', '--profile=lan'],
    // `bin/carillon.cjs` sets the same variable.
    ownOptions: () => ({ env: { MALLOC_ARENA_MAX: '1' } }),
  });

describe('three servers that launch jobs for a long time', needsProc, () => {
  it('need no more memory and disk space at the end, and stay within the memory limit of the chart', {
    timeout: asked === undefined ? 300_000 : 0,
  }, async () => {
    const servers = await startServers();
    const campaign = new EnduranceCampaign(servers, options);
    const samples: Sample[] = [];
    const between = (from: number, to = Number.POSITIVE_INFINITY) =>
      samples.filter(({ progress }) => progress >= from && progress < to);
    let printedUpTo = 0;
    try {
      await campaign.run((sample) => {
        samples.push(sample);
        if (asked === undefined || sample.progress < printedUpTo + 0.05) return;
        const launches = Math.round(sample.progress * options.launches);
        console.log(`${launches} launches: ${describeSamples(between(printedUpTo))}`);
        printedUpTo = sample.progress;
      });
    } catch (error) {
      for (const server of servers) console.error(describeLog(server));
      throw error;
    } finally {
      campaign.close();
      await Promise.all(servers.map((server) => server.dispose()));
    }
    const { unanswered, ...work } = campaign.work;
    if (asked !== undefined) {
      console.log(`${JSON.stringify(work)}; ${unanswered} requests had to be repeated`);
      const starved = samples.filter(({ isStarved }) => isStarved);
      if (starved.length > 0) console.log(`while other processes took the CPU: ${describeSamples(starved)}`);
    }
    for (const [what, count] of Object.entries(work)) expect(count, what).toBeGreaterThan(0);
    expect(Math.max(...samples.map(({ memoryMB }) => memoryMB))).toBeLessThan(privateShare * limitMB);
    if (asked === undefined) return;
    const growthSince = (progress: number, key: 'memoryMB' | 'diskMB'): number => {
      const usual = (among: readonly Sample[]): number => median(among.map((sample) => sample[key]));
      return usual(between(0.9)) / usual(between(progress - 0.1, progress));
    };
    expect(growthSince(starvedAt, 'memoryMB'), 'memory since before the overload').toBeLessThan(maxGrowth);
    // The overload leaves records of missed runs, and the files of LMDB never shrink.
    expect(growthSince(starvedAt + 0.3, 'diskMB'), 'disk usage since after the overload').toBeLessThan(maxGrowth);
  });
});
