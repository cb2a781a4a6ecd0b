import { afterAll, expect, it } from 'vitest';
import { fewThreads } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { start } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';
import { Fleet } from './support/fleet/fleet.ts';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

const users = ['nobody', 'daemon', 'root'];
/**
 * Returns crontab lines that are due once a year. Each of them prints its user, its number and the address of its host.
 */
const crontab = (numbers: readonly number[]): string =>
  numbers
    .map((number) => `${number} 3 1 1 * ${users[number % 3]} id -un; echo $USER ${number}; hostname -I\n`)
    .join('');
const numbers = Array.from({ length: 30 }, (_, index) => index);

it('jobs imported from the crontabs of two machines run on their own machine, as the original user', {
  ...needs('ip'),
  timeout: 180_000,
}, async ({ skip }) => {
  const fleet = await Fleet.start({ servers: 1, agents: 1, flags: [fewThreads, '--profile=local'] });
  if (typeof fleet === 'string') return skip(fleet);
  const server = await fleet.leader();
  const dkron = new DkronClient(server);
  const carillon = async (...args: readonly string[]): Promise<string> => {
    const [, ended] = start(server, folder.path, ['jobs', ...args]);
    const { code, out, error } = await ended;
    expect(code, error).toBe(0);
    return out;
  };
  const importCrontab = async (host: string, text: string, ...flags: readonly string[]): Promise<string> => {
    folder.write('crontab', text);
    folder.write('jobs.yaml', await carillon('import', 'crontab', '--host', host));
    return await carillon('apply', '-f', 'jobs.yaml', '--yes', ...flags);
  };
  try {
    for (const host of ['s1', 'a1']) expect(await importCrontab(host, crontab(numbers))).toContain('30 to create');
    const later = [...numbers.slice(0, 10), ...numbers.slice(11), 31];
    expect(await importCrontab('a1', crontab(later), '--prune')).toContain(
      '1 to create, 0 to change, 1 to delete, 29 unchanged',
    );

    const names = await dkron.jobNames();
    expect(names).toHaveLength(60);
    await carillon('enable', ...names);
    const ran = await Promise.all(
      names.map(async (name) => {
        await dkron.run(name, '?wait');
        return (await dkron.executions(name)).map(({ id, output = '' }) => [
          id.replace(/^\d+-/, ''),
          ...output.trim().split(/\s+/),
        ]);
      }),
    );
    const expected = (host: string, of: readonly number[]): string[][][] =>
      of.map((number) => [
        [host, users[number % 3] ?? '', users[number % 3] ?? '', String(number), fleet.network.addressOf(host)],
      ]);
    expect(ran.sort()).toEqual([...expected('s1', numbers), ...expected('a1', later)].sort());
  } finally {
    await fleet.dispose();
  }
});
