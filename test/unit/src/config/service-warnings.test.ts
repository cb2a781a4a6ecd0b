import { expect, it } from 'vitest';
import { serviceWarnings } from '../../../../src/config/service-warnings.ts';

const plain = {
  args: ['agent'],
  cgroups: '0::/system.slice/carillon.service\n',
  mounts: '30 1 254:0 / /tmp rw - ext4\n',
};
const privateTmp = '97 60 254:0 /tmp/systemd-private-0a1b-carillon.service-Xy/tmp /tmp rw - ext4 /dev/vda rw\n';

it.each([
  ['the unit of the package', true, {}, []],
  ['a drop-in with PrivateTmp', true, { mounts: plain.mounts + privateTmp }, ['PrivateTmp=yes']],
  ['an ExecStart without a keeper', false, {}, ['lacks --keep-jobs']],
  ['an ExecStart that turns the keeper off', false, { args: ['--keep-jobs=false'], mounts: privateTmp }, []],
  ['a node in a terminal', false, { cgroups: '0::/user.slice/session-1.scope\n' }, []],
])('%s gets the warnings that apply to it', (_, keepsJobs, facts, expected) => {
  const warnings = serviceWarnings({ keepsJobs, executorMode: 'auto' }, { ...plain, ...facts });
  expect(warnings.map(({ message }) => message)).toEqual(expected.map((text) => expect.stringContaining(text)));
});
