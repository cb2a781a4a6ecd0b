import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { run } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';

describe('a job with an env_file', { timeout: 120_000 }, () => {
  const receivers = new MessageReceivers();
  let folder: TemporaryFolder;
  let node: NodeProcess;
  let dkron: DkronClient;
  const configOf = (command: string) => ({ command, shell: 'true', cwd: folder.path, env_file: '.env' });
  const carillon = (...args: string[]) => run(node, folder.path, args);

  beforeAll(async () => {
    folder = new TemporaryFolder();
    folder.write('.env', 'DB_PASSWORD=sesame\n');
    folder.write('cut.env', 'A=1\nPW=foo$bar\n');
    await receivers.start();
    const keeper = process.platform === 'linux' ? ['--keep-jobs'] : [];
    const flags = [fewThreads, ...keeper, '--mail-host=127.0.0.1', `--mail-port=${receivers.mailPort}`];
    node = await NodeProcess.start({ name: 's1', flags });
    dkron = new DkronClient(node);
  }, 90_000);

  afterAll(async () => {
    await node.dispose();
    await receivers.close();
    folder.remove();
  });

  it('fails before its command starts if a variable is not set, and names the line', async () => {
    await dkron.create({ name: 'cut', executor_config: { ...configOf('echo used $PW'), env_file: 'cut.env' } });
    const { code, out, error } = await carillon('run', 'cut');
    expect([code, out + error]).toEqual([5, expect.stringContaining("line 2: the variable after $ isn't set")]);
    expect(out + error).not.toMatch(/used|bar/);
  });

  it('has its password in the values, but not in the output, in alerts or in the error line', async () => {
    await node.request({ method: 'PUT', path: '/v1/secrets/token', body: '{"value": "a stored secret"}' });
    await dkron.create({
      name: 'tells',
      env_secrets: { TOKEN: 'token' },
      notify: { on: ['failure'], to: ['mail:ops@example.com', `slack:${receivers.url}/chat`] },
      executor_config: configOf(
        'echo "word=$DB_PASSWORD" >$CARILLON_VALUES; echo "ERROR: $DB_PASSWORD or $TOKEN"; exit 3',
      ),
    });
    await dkron.run('tells', '?wait');
    expect(await dkron.executions('tells')).toMatchObject([
      { output: 'exit status 3\nERROR: *** or ***\n', values: { word: 'sesame' } },
    ]);
    const chat = await receivers.request('/chat');
    const mail = await receivers.mail('ops@example.com');
    const problems = await node.request({ method: 'GET', path: '/v1/problems' });
    for (const text of [chat.body, mail, problems.text]) {
      expect(text).toContain('*** or ***');
      expect(text).not.toContain('sesame');
    }
    expect(node.log).not.toContain('sesame');
  });

  it('has its password masked in an alert even if it is deleted after its success', async () => {
    const notify = { on: ['output'], to: [`slack:${receivers.url}/once`] };
    await dkron.create({
      name: 'once',
      ephemeral: true,
      notify,
      executor_config: configOf('echo "used $DB_PASSWORD"'),
    });
    await dkron.run('once', '?wait');
    expect((await receivers.request('/once')).body).toContain('used ***');
  });
});
