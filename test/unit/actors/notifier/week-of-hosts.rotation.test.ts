import { expect, it } from 'vitest';
import { AbsentFleet, HOUR_MS, webHosts } from '../../../support/state/absent-fleet.ts';

it('a week of 300 hosts that reboot, are cordoned, come and go only has alerts for the one that stays away', {
  timeout: 900_000,
}, async () => {
  const hosts = webHosts('', 300);
  const fleet = new AbsentFleet();
  fleet.addJob('sync');
  fleet.addJob('dump');
  fleet.register(hosts);
  await fleet.pass(HOUR_MS);
  const days = 7;
  const truth = { sync: new Map<string, string>(), dump: new Map<string, string>() };
  const messages: string[] = [];
  async function passAndCompare(durationMs: number): Promise<void> {
    messages.push(...(await fleet.pass(durationMs)));
    for (const [job, states] of Object.entries(truth))
      expect(Object.fromEntries(fleet.table(job))).toEqual(
        Object.fromEntries([...fleet.hosts].map((host) => [host, states.get(host) ?? 'new'])),
      );
  }
  const note = (job: keyof typeof truth, state: 'fine' | 'missed'): void => {
    for (const host of fleet.hosts) if (fleet.away.has(host) === (state === 'missed')) truth[job].set(host, state);
  };
  async function playHour(day: number, hour: number): Promise<void> {
    const cordoned = hosts.slice(40 * day, 40 * day + 40);
    const rebooting = hosts.filter((host, at) => hour === 2 && at % 10 === day && !fleet.away.has(host));
    if (hour === 1 || hour === 3) fleet.setCordon(cordoned, hour === 1);
    if (hour === 15) fleet.register(webHosts(`spot${day}-`, 30), true);
    if (hour === 18) fleet.shutDown(webHosts(`spot${day}-`, 30));
    if (hour === 18) fleet.remove(webHosts(`spot${day - 1}-`, 30));
    for (const host of rebooting) fleet.away.add(host);
    fleet.due('sync');
    if (hour === 2) fleet.due('dump', 24 * HOUR_MS);
    messages.push(...(await fleet.pass(5 * 60_000)));
    for (const host of rebooting) fleet.away.delete(host);
    fleet.endWaits((_, host) => !fleet.away.has(host));
    note('sync', 'fine');
    if (hour >= 2 && hour <= 14) note('dump', 'fine');
    await passAndCompare(25 * 60_000);
    fleet.endWaits((job) => job === 'sync' || hour === 14);
    note('sync', 'missed');
    if (hour === 14) note('dump', 'missed');
    await passAndCompare(30 * 60_000);
  }
  for (let day = 0; day < days; day += 1) {
    expect(messages).toEqual([]);
    if (day === days - 1) fleet.shutDown(['web-299']);
    for (let hour = 0; hour < 24; hour += 1) await playHour(day, hour);
  }
  expect(messages).toEqual([
    expect.stringContaining('sync did not start on web-299'),
    expect.stringContaining('dump did not start on web-299'),
  ]);
});
