import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { jobDirectoryNotice } from '../../../../src/config/job-directory.ts';
import { system } from '../../../../src/platform/system.ts';

const data = system.serviceData;
const ofService = {
  workingDirectory: `${data}-jobs`,
  homeDirectory: `${data}-jobs`,
  dataDirectory: data,
  jobDirectory: null,
  executorMode: 'auto',
  kubernetes: { mode: 'off', kubeconfig: '', namespace: '' },
} as const;

function warningFor(changes: object): string {
  const settings = { ...ofService, ...changes };
  return jobDirectoryNotice(settings, settings, '/etc/carillon/carillon.yml')?.message ?? '';
}

it.each([
  ['a new service', {}],
  ['a service with job-dir', { workingDirectory: data, jobDirectory: '/srv/jobs' }],
  ['a server that runs no jobs', { workingDirectory: data, executorMode: 'none' }],
  ['npm start', { workingDirectory: '/home/a/b', homeDirectory: '/home/a', dataDirectory: '/home/a/b/carillon.data' }],
])('there is no warning about the directory of jobs for %s', (_, changes) => {
  expect(warningFor(changes)).toBe('');
});

it.each([data, `${data}/work`, dirname(data), '/etc/carillon', '/'])(
  'a service warns if jobs start in %s',
  (folder) => {
    const warning = warningFor({ workingDirectory: folder });
    expect(warning).toContain(`because jobs start in ${folder}. `);
    expect([warning.includes('job-dir'), warning.includes('usermod')]).toEqual([true, false]);
  },
);

it('a node warns if its data directory is the home of jobs', () => {
  const warning = warningFor({ dataDirectory: '/srv/data', homeDirectory: '/srv/data' });
  expect(warning).toMatch(/the home of jobs is \/srv\/data\. .*usermod --home/);
});
