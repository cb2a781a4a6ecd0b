import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { createServer } from 'node:http';
import { afterAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { pingLines } from '../../../../src/web/format/ping-lines.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { needs } from '../../../support/processes/programs.ts';
import { onlyInFull } from '../../../support/sample.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

it.each([
  ['0 5/15 * * * *', '5-59/15 * * * *'],
  ['0 0 1,2/6 3/10 2/3 *', '0 1,2-23/6 3-31/10 2-12/3 *'],
  ['0 */5 1-9/2 * * MON/2', '*/5 1-9/2 * * MON-SAT/2'],
  ['0 0 0 * * 1/2', '0 0 * * 1-6/2'],
  ['@every 1h', 'MINUTE HOUR DAY MONTH WEEKDAY'],
])('the crontab line for %s only has steps after ranges, as cron requires', (schedule, fields) => {
  expect(pingLines('Crontab', 'http://a', schedule).split(' curl ')[0]).toBe(fields);
});

/** Converts the lines to a shell script that does what their place would do with them, and ends with the job's result. */
const asScript = {
  Crontab: (lines: string): string => lines.split(' ').slice(5).join(' '),
  systemd(lines: string): string {
    const commandOf = (key: string): string => {
      const [, optional, command = ''] = new RegExp(`^${key}=(-?)(.*)$`, 'm').exec(lines) ?? [];
      return `${command.replaceAll('$$', () => '$')}${optional === '' ? '' : ' || true'}`;
    };
    const main = `{ ${commandOf('ExecStartPre')}; } && ${commandOf('ExecStart')} || SERVICE_RESULT=exit-code`;
    return `export SERVICE_RESULT=success\n${main}\n{ ${commandOf('ExecStopPost')}; } && [ $SERVICE_RESULT = success ]`;
  },
  'GitHub Actions'(lines: string): string {
    const filled = lines
      .replaceAll('${{ secrets.PING_URL }}', '$PING_URL')
      .replace(/\$\{\{ job.status .*?\}\}/, '$end');
    const steps: readonly { readonly run: string; readonly if?: string }[] = parse(filled);
    const commands = steps.map((step) => `${step.if ? '' : '[ $end = 0 ] && '}{ ${step.run}; } || end=fail`);
    return ['end=0', ...commands, '[ $end = 0 ]'].join('\n');
  },
} as const;

describe.each(['Crontab', 'systemd', 'GitHub Actions'] as const)('the lines for %s', (place) => {
  const folder = new TemporaryFolder();
  afterAll(() => folder.remove());

  function start(port: number | undefined, command: string, path = process.env.PATH) {
    const url = `http://127.0.0.1:${port}/ping`;
    const script = asScript[place](pingLines(place, url, '0 0 3 * * *')).replace('your-command', command);
    return spawn('/bin/sh', ['-c', script], { env: { PATH: path, HOME: folder.path, PING_URL: url } });
  }

  /** Returns the pings, and whether the job has succeeded. `isLate`: whether the first connection is refused. */
  async function pingsOf(command: string, isLate = false): Promise<readonly unknown[]> {
    const [port] = await freePorts(1);
    const pings: unknown[] = [];
    const server = createServer(({ url }, response) => {
      pings.push(url);
      response.end();
    });
    if (!isLate) await once(server.listen(port, '127.0.0.1'), 'listening');
    const job = start(port, command);
    if (isLate) job.stderr.once('data', () => server.listen(port, '127.0.0.1'));
    const [code] = await once(job, 'close');
    server.close();
    return [...pings, code === 0];
  }

  it('report the result of the command, and keep it', needs('curl'), async () => {
    expect(await pingsOf('true')).toEqual(['/ping/start', '/ping/0', true]);
    expect(await pingsOf('false')).toEqual(['/ping/start', expect.stringMatching(/^\/ping\/(?:1|fail)$/), false]);
  });

  it('retry a refused connection', { ...needs('curl'), ...(onlyInFull.skip && onlyInFull) }, async () => {
    expect(await pingsOf('true', true)).toEqual(['/ping/start', '/ping/0', true]);
  });

  it('do not fail the job if the pings fail', async () => {
    folder.write('curl', '#!/bin/sh\nexit 7\n');
    chmodSync(`${folder.path}/curl`, 0o755);
    expect(await once(start(1, 'true', `${folder.path}:${process.env.PATH}`), 'close')).toEqual([0, null]);
  });
});
