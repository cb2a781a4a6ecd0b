import { expect, it } from 'vitest';
import { patchOf, settingGroups } from '../../../../src/web/pages/jobs/list/change-settings.ts';

const fields = settingGroups('shell').flatMap((group) => group.fields);
const patch = (paths: readonly string[], draft: Readonly<Record<string, unknown>>) =>
  patchOf(
    fields.filter(({ path }) => paths.includes(path)),
    draft,
  );

it('converts the fields of the dialog to a merge patch', () => {
  expect(patch([], {})).toBeNull();
  expect(patch(['tags'], {})).toBeNull();
  const paths = ['schedule', 'tags', '-tags', 'retry.interval', 'retry.elsewhere', 'pool', 'disabled', '-metadata'];
  const draft = {
    schedule: '30 2 * * *',
    tags: { 'topology.kubernetes.io/zone': 'eu' },
    '-tags': 'role, disk',
    retry: { interval: '30s', elsewhere: 'true' },
  };
  expect(patch(paths, draft)).toEqual({
    schedule: '0 30 2 * * *',
    tags: { 'topology.kubernetes.io/zone': 'eu', role: null, disk: null },
    retry: { interval: '30s', elsewhere: true },
    pool: null,
    disabled: false,
  });
});

it('adds entries to lists and removes them, and leaves a list alone if its field is empty', () => {
  const draft = { '+notify': { to: ['mail:a@example.com'] }, '-calendars': { except: ['holidays'] } };
  expect(patch(['+notify.to', '-notify.to', '-calendars.except'], draft)).toEqual({
    notify: { to: { add: ['mail:a@example.com'] } },
    calendars: { except: { remove: ['holidays'] } },
  });
  expect(patch(['-notify.to'], {})).toBeNull();
});
