import { expect, it } from 'vitest';
import { loadConfig } from '../../../../src/config/load.ts';
import { type FakeMachine, fakeConfigHost, given } from '../../../support/fakes/config-host.ts';

const load = (flags: Record<string, string>, machine: FakeMachine) =>
  loadConfig(given({ server: 'true', ...flags }), fakeConfigHost(machine));

const early = { '/work/carillon.data/node-name': 'n0' };
const restarted = { ...early, '/work/carillon.data/first-release': '0.14.0' };

it.each<[string, Record<string, string>, Record<string, string>, string | null, string | null]>([
  ['a new node', {}, {}, '/work/carillon.jobs', null],
  ['this node after a restart', {}, restarted, '/work/carillon.jobs', null],
  ['a new node with its data further down', { 'data-dir': 'a/data' }, {}, '/work/a/carillon.jobs', null],
  ['a new node that starts in its data', { 'data-dir': '/work' }, {}, '/carillon.jobs', null],
  ['a node with its data elsewhere', { 'data-dir': '/work-data' }, {}, null, null],
  ['a node of an earlier release', {}, early, null, '/work'],
  ['such a node with another folder', { 'job-dir': 'jobs' }, early, '/work/jobs', null],
  ['such a node whose folder was chosen', { 'job-dir': '/work' }, early, '/work', null],
])('the folder of jobs on %s', async (_, flags, files, jobDirectory, riskyJobDirectory) => {
  expect((await load(flags, { files })).config).toMatchObject({ jobDirectory, riskyJobDirectory });
});

it('a node that runs jobs warns if its data directory is their home', async () => {
  const warns = async (flags: Record<string, string>): Promise<boolean> => {
    const { notices } = await load(flags, { homeDirectory: '/srv/data' });
    return notices.some(({ message }) => /the home of jobs is \/srv\/data\. .*usermod --home/.test(message));
  };
  expect(await warns({ 'data-dir': '/srv/data' })).toBe(true);
  expect(await warns({ 'data-dir': '/srv/data', 'executor-mode': 'none' })).toBe(false);
  expect(await warns({ 'data-dir': '/srv/data/carillon.data' })).toBe(false);
});
