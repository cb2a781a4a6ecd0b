import { afterAll, describe, expect, it } from 'vitest';
import { ProgramRunner } from '../../../../../src/executors/plugins/runner.ts';
import { createShellExecutor } from '../../../../../src/executors/shell/executor.ts';
import { callPlugin } from '../../../../support/processes/plugin-calls.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const shell = createShellExecutor({ mode: 'spawn' });
const folder = new TemporaryFolder();

afterAll(async () => {
  await new Promise<void>((closed) => shell.close(closed));
  folder.remove();
});

/** A plugin that runs this shell script. */
function program(name: string, script: string, more: Readonly<Record<string, string>> = {}): ProgramRunner {
  folder.write(`${name}.sh`, script);
  return new ProgramRunner({ command: `sh ${folder.path}/${name}.sh`, timeout: '1m', ...more }, () => shell);
}

describe('a program plugin', () => {
  it('reads one line of JSON, and returns output and result as lines of JSON', async () => {
    const script = `read -r line; printf '%s' "$line" > "$0.read"
printf '%s\\n' '{"output":"one\\n"}' '{"output_base64":"AP8="}' '{"success":true,"output":"\\u00fc"}'`;
    const call = callPlugin(program('good', script), { job: 'bell', config: { a: 'b\nc' } });
    const { success, error, output, hasOutput } = await call.ended;
    expect({ success, error, hasOutput }).toEqual({ success: true, error: '', hasOutput: true });
    expect(Buffer.from(output)).toEqual(
      Buffer.concat([Buffer.from('one\n'), Buffer.from([0, 255]), Buffer.from('\u00fc')]),
    );
    const { readFileSync } = await import('node:fs');
    expect(JSON.parse(readFileSync(`${folder.path}/good.sh.read`, 'utf8'))).toEqual({
      job: 'bell',
      config: { a: 'b\nc' },
    });
  });

  it.each([
    ['returning a failure', `printf '%s\\n' '{"success":false,"error":"no such\\ncustomer"}'`, 'no such customer', ''],
    ['crashing, with its output', 'echo oops >&2; exit 3', 'exit status 3', 'oops\n'],
    ['exiting without a result', `echo '{"level":"info"}'`, 'the plugin ended without a result', '{"level":"info"}\n'],
    [
      'exiting after an incomplete result',
      `printf '{"success":true'`,
      'the plugin ended without a result',
      '{"success":true',
    ],
  ])('fails by %s', async (name, script, error, text) => {
    const ended = await callPlugin(program(name.replaceAll(/\W/g, '-'), script), {}).ended;
    expect(ended).toMatchObject({ success: false, error, text });
  });

  it('a plugin that succeeds without writing anything has no output', async () => {
    const ended = await callPlugin(program('quiet', `echo '{"success":true}'; exit 1`), {}).ended;
    expect(ended).toMatchObject({ success: true, error: '', hasOutput: false });
  });

  it('a plugin is killed together with its descendants after its timeout, and the error mentions the timeout', async () => {
    const ended = await callPlugin(program('hangs', 'sleep 1000 & sleep 1000', { timeout: '100ms' }), {}).ended;
    expect(ended).toMatchObject({ success: false, error: 'signal: killed' });
    expect(ended.text).toContain('execution time exceeding defined timeout 100ms. Job was killed');
  });

  it('a plugin that writes too much is killed, and only the end of its output is stored', async () => {
    const ended = await callPlugin(program('floods', 'yes 0123456789012345678901234567890123456789'), {}).ended;
    expect(ended).toMatchObject({ success: false, error: 'the plugin was stopped: it wrote more than 33554432 bytes' });
    expect(ended.output).toHaveLength(1_000);
  });

  it('a plugin can return output of any length, of which only the last bytes are stored', async () => {
    const script = `printf '{"success":true,"output":"'; head -c 5000000 /dev/zero | tr '\\0' x; echo 'end"}'`;
    const ended = await callPlugin(program('long', script), {}).ended;
    expect(ended).toMatchObject({ success: true, text: expect.stringMatching(/^x{997}end$/), droppedBytes: 4_999_003 });
  });

  it('shows its output while it runs, and can be stopped', async () => {
    const call = callPlugin(program('stops', `echo '{"output":"begun"}'; sleep 1000`), {});
    await call.saw('begun');
    expect(Buffer.from(call.handle.written?.().output ?? []).toString()).toBe('begun');
    call.handle.stop(10_000);
    expect(await call.ended).toMatchObject({ success: false, error: 'signal: terminated', text: 'begun' });
  });
});
