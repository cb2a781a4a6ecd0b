import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { needs } from '../support/processes/programs.ts';
import { StrickenCluster } from './support/disasters/cluster.ts';
import { disasters } from './support/disasters/disasters.ts';
import { idleNodes, startedTwice, waysOutIn } from './support/disasters/judge.ts';

/** Set by `npm run campaign disasters`. */
const { DISASTERS_AGENTS: agents, DISASTERS_ONLY: only = '' } = process.env;
const minuteMs = 60_000;

describe.runIf(agents !== undefined)('a cluster after a disaster', () => {
  it('after a disaster, every agent runs jobs again, or logs the command that fixes the problem', {
    ...needs('ip'),
    timeout: 60 * minuteMs,
  }, async ({ skip }) => {
    const cluster = await StrickenCluster.start(Number(agents));
    if (typeof cluster === 'string') return skip(cluster);
    const findings: string[] = [];
    const twice = new Set<string>();
    try {
      for (const { name, strike, says = [] } of disasters.filter((each) => each.name.includes(only))) {
        const backup = path.join(cluster.network.folder, `backup before ${name}`);
        expect(await cluster.cli(['backup', '-o', backup])).toMatchObject({ code: 0 });
        cluster.mark();
        await strike(cluster, backup);
        const { runsAfterMs, waysOut } = await cluster.recover(backup);
        console.log(`${name}: all agents run jobs after ${runsAfterMs} ms${waysOut.map((way) => `; ${way}`).join('')}`);
        findings.push(...(await cluster.unsaid(says)).map((line) => `${name}: no node has logged ${line}`));
        await cluster.expectWhole();
        for (const start of startedTwice(cluster.observer.starts)) {
          if (!twice.has(start)) findings.push(`${name}: ${start}`);
          twice.add(start);
        }
      }
      const foreign = cluster.observer.starts.filter(({ job }) => job === 'not-ours');
      findings.push(...foreign.map(({ execution }) => `${execution} was started for another cluster`));
    } finally {
      await cluster.dispose();
    }
    expect(findings.slice(0, 50)).toEqual([]);
  });
});

describe('the checks of the disaster campaign', () => {
  const started = (execution: string, atMs: number, scheduledAtMs = 0) => ({
    job: 'probe',
    execution,
    atMs,
    scheduledAtMs,
    beside: [],
  });

  it("the test's checks report nodes that have started no job since a given time", () => {
    const starts = [started('1-a1', 10), started('2-a2', 20)];
    expect(idleNodes(starts, ['a1', 'a2', 'a3'], { job: 'probe', fromMs: 15 })).toEqual(['a1', 'a3']);
    expect(idleNodes(starts, ['a2'], { job: 'other', fromMs: 0 })).toEqual(['a2']);
  });

  it("the test's checks report a job that one node started twice for the same due time", () => {
    const starts = [started('1-a1', 10, 5), started('2-a2', 10, 5), started('3-a1', 20, 6)];
    expect(startedTwice(starts)).toEqual([]);
    expect(startedTwice([...starts, started('4-a1', 30, 5)])).toEqual([
      'probe due at 1970-01-01T00:00:00.005Z on a1 has started twice',
    ]);
  });

  it('the test finds the repair commands in log messages', () => {
    const log = `{"msg":"the data directory is a copy: carillon recover --rejoin"}
      restored from a backup of the own one: carillon restore --take-over FILE. Run \`carillon recover --rejoin\` on each`;
    expect(waysOutIn(log)).toEqual([
      { command: 'recover', flags: ['--rejoin'] },
      { command: 'restore', flags: ['--take-over'] },
    ]);
    expect(waysOutIn('start it by carillon agent, or see carillon recover')).toEqual([]);
  });
});
