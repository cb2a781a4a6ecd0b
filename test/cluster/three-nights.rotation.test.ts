import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { needsBrowser } from '../web/support/browser.ts';
import { hosts, NightlyFleet } from './support/nightly-fleet.ts';

const command = (name: string): string =>
  `echo "${name} \${CARILLON_EXECUTION_ID#*-} $NIGHT\${CARILLON_MISSING_NODES:+ without $CARILLON_MISSING_NODES}" >> "$WORK"`;

function jobsIn(folder: string) {
  const env = { NIGHT: `\${run.date}`, WORK: path.join(folder, 'work') };
  const job = (name: string, keys: object) => ({ name, command: command(name), env, ...keys });
  const nightly = { schedule: '0 2 * * *', timezone: 'UTC' };
  return {
    dump: job('dump', { ...nightly, tags: { kind: 'db' }, per_node: true }),
    rotate: job('rotate', { ...nightly, tags: { role: 'web' }, per_node: true }),
    collect: job('collect', { ...nightly, tags: { kind: 'db' } }),
    report: job('report', { after: 'collect', node: 'db1' }),
  };
}

/** The lines that each job writes in a good night. */
const goodNight = (night: string) => ({
  dump: hosts.map((host) => `dump ${host} ${night}`),
  rotate: [`rotate db3 ${night}`],
  collect: hosts.map((host) => `collect ${host} ${night}`),
  report: [`report db1 ${night}`],
});

/** Whatever the jobs' own file shows as done must be green in each view, and nothing else may be. */
async function expectMorning(
  fleet: NightlyFleet,
  night: string,
  undone: Readonly<Record<string, string>>,
): Promise<void> {
  await fleet.untilVerdicts({ dump: 'fine', rotate: 'fine', collect: 'fine', report: 'fine', ...undone });
  const rows = await fleet.readJobsPage();
  for (const [job, lines] of Object.entries(goodNight(night))) {
    const isDone = lines.every((line) => fleet.work.includes(line));
    const heading = (await fleet.cli('status', job)).split('\n')[0];
    const views = { file: isDone, status: heading === `${job}: succeeded`, page: rows.get(job)?.includes('Succeeded') };
    const expected = undone[job] === undefined;
    expect(views, `${job} for ${night}: ${heading}\n${rows.get(job)}`).toEqual({
      file: expected,
      status: expected,
      page: expected,
    });
  }
}

it('three nights with a wrong tag, a dead host, a reverted merge and a restore', {
  ...needsBrowser,
  timeout: 1_200_000,
}, async () => {
  const fleet = await NightlyFleet.start('2027-03-01T20:00:00Z');
  onTestFinished(() => fleet.close());
  const { dump, ...others } = jobsIn(fleet.folder);
  const all = [dump, ...Object.values(others)];
  await fleet.apply(all);
  await fleet.untilInstances('rotate', 1);

  expect(await fleet.cli('nodes', 'tag', 'db3', 'kind=db', 'role=wbe')).toContain('no longer run on db3: rotate');
  await fleet.untilInstances('rotate', 0);
  await fleet.passNight('2027-03-02');
  await expectMorning(fleet, '2027-03-02', { rotate: 'missed' });
  expect(await fleet.takeAlertsUntil(/rotate/)).not.toMatch(/dump|collect|report/);

  await fleet.cli('nodes', 'tag', 'db3', 'kind=db', 'role=web');
  await fleet.untilInstances('rotate', 1);
  await fleet.killHost('db2');
  await fleet.passNight('2027-03-03');
  const withoutDb2 = { dump: 'missed', collect: 'partly_done', report: 'partly_done' };
  await expectMorning(fleet, '2027-03-03', withoutDb2);
  expect(fleet.work).toContain('report db1 2027-03-03 without db2');
  await fleet.takeAlertsUntil(/collect.*db2|db2.*collect/s);

  await fleet.apply(Object.values(others));
  expect(await fleet.apply(all)).toContain('undoes its deletion');
  await expectMorning(fleet, '2027-03-03', withoutDb2);

  await fleet.replaceServers();
  await fleet.passNight('2027-03-04');
  await expectMorning(fleet, '2027-03-04', withoutDb2);
  await fleet.takeAlertsUntil(/db2/);

  await fleet.bootHost('db2');
  // The host was away when the new cluster took over the others.
  await fleet.takeAlertsUntil(/carillon nodes --adopt db2/);
  await fleet.cli('nodes', '--adopt', 'db2');
  for (const job of ['dump', 'collect']) await fleet.cli('rerun', job, '--run', '--wait');
  await expectMorning(fleet, '2027-03-04', {});
  expect(
    fleet.work.filter((line, at, lines) => lines.indexOf(line) !== at),
    'work that was done twice',
  ).toEqual([]);
  expect(fleet.alerts.join()).not.toMatch(/unaccounted/i);
});
