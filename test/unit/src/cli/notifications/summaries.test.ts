import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

const summaries = async (...args: readonly string[]): Promise<string> => {
  const { out, error } = await api.cli(['summaries', ...args]);
  return out + error;
};

it('carillon summaries sets, sends, lists and removes a summary', async () => {
  const to = ['--to', 'ops@example.com', 'slack:https://chat.example/x'];
  expect(await summaries('set', 'night', '--at', '07:30', '--since', '18:00', ...to)).toMatch(
    /^The summary night is sent daily at 07:30 to mail:ops@example.com, slack:/,
  );
  expect(await summaries('send', 'night')).toMatch(/^Carillon: no runs\nRuns from /);
  expect(await summaries('list')).toMatch(/^night +18:00 to 07:30 +default +all +mail:ops@example.com, slack:/m);
  expect(await summaries('remove', 'night')).toBe('Deleted the summary night\n');
  expect(await summaries('set', 'night', '--at', '24:00', ...to)).toContain('"24:00" is not a time of day');
});

it('carillon summaries send prints the message as it is sent', async () => {
  api.create({ name: 'breaks', executor_config: { command: 'false' } });
  await api.cli(['jobs', 'run', 'breaks']);
  api.harness.runToEnd();
  await summaries('set', 'night', '--at', '07:30', '--to', 'ops@example.com');
  expect(await summaries('send', 'night')).toMatch(
    /^Carillon: 1 open problem, 1 job failed, 1 run not done\nRuns from .*\n\nOpen problems:\n- Exit code 1 \(breaks; since .*\)\n\nFailed:\n- breaks \(due at .*\): Exit code 1\n\nNot done:\n- breaks \(due at .*\)\n$/,
  );
});
